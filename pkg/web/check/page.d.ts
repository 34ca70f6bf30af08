// The types that several modules of the page share. Those of /api/v1 are generated from docs/reference/openapi.yaml.
import type { components } from '../../../bin/openapi';

declare global {
  type Schemas = components['schemas'];
  type Coverage = Schemas['Coverage'];
  type Problem = Schemas['Problems']['problems'][number];
  type Workload = Schemas['Workload'];
  type WorkloadHealth = Schemas['Healths']['health'][number];
  type WorkloadContainer = Workload['containers'][number];
  type Traffic = NonNullable<Workload['traffic']>;
  type Growth = NonNullable<Schemas['Volume']['growth']>;
  type Metric = 'cpu' | 'memory';

  /** The content of an element. */
  type Child = Node | string | number | false | null | undefined | Child[];

  /** A time range in seconds. A fixed one has start and end, and a live one has range. */
  type Time = { seconds: number; range?: string; start?: number; end?: number; at?: number };

  /** Returns the scale in which values up to a highest one are written. */
  type Unit = { (top: number): { name: string; size: number; write(value: number): string }; least?: number };

  /** Reports the coverage of a part of a view. failed is set if its query had no result. */
  type Reporter = (part: string, coverage: Coverage & { failed?: boolean }) => void;

  /** The frame around a view. main.js implements it. */
  interface Page {
    state: { path: string[]; time: Time; options: Record<string, string | undefined> };
    get<T>(path: string, parameters: Record<string, string | number | boolean>): Promise<T>;
    link(...path: string[]): string;
    option(name: string, value: string | undefined): void;
    showStatus(text: string, verdict?: string): void;
    again(): void;
  }

  // The OpenAPI document does not describe Prometheus' API.
  type Labels = Record<string, string>;
  type Sample = [time: number, value: string];
  type Series = { metric: Labels; values: Sample[] };
  type Prometheus<T> = { data: T; warnings?: string[]; infos?: string[] };
  type ObjectRef = { kind?: string; namespace?: string; name?: string };
  type RuleChart = {
    title?: string;
    query: string;
    workloadLabels?: string[];
    unit?: 'bytes' | 'share' | 'seconds';
    threshold?: number;
  };

  interface Rule {
    name: string;
    query: string;
    health: 'ok' | 'err' | 'unknown';
    state?: string;
    duration?: number;
    labels?: Labels;
    annotations?: Labels;
    missing?: string[];
    lastError?: string;
    replacedBy?: string[];
    warning?: string;
    chart?: RuleChart;
  }

  interface Rules {
    groups: { name: string; file: string; rules: Rule[] }[];
    builtinCharts?: Record<string, RuleChart>;
    loadErrors?: { file: string; error: string; stale?: boolean }[];
  }
}
