{{/* The value retention in hours. */}}
{{- define "rollcall.retentionHours" -}}
{{- $text := kindIs "invalid" .Values.retention | ternary "" (toString .Values.retention) | default "1d" }}
{{- if not (regexMatch "^[1-9][0-9]{0,8}[hdw]$" $text) }}
  {{- fail (printf "retention %q is not a whole number of hours, days or weeks, such as 36h, 14d or 2w" $text) }}
{{- end }}
{{- $hours := mul (regexFind "[0-9]+" $text) (get (dict "h" 1 "d" 24 "w" 168) (regexFind "[hdw]" $text)) }}
{{- if gt $hours (mul 366 24) }}
  {{- fail (printf "retention %q is longer than 366d; 14d is the longest that is tested, so use remote write for more" $text) }}
{{- end }}
{{- $hours }}
{{- end }}

{{/*
The disk space of an agent, as YAML: the budgets samples, series and copies, and the size limit volume.
Up to a day, they are the flags' defaults. In a day, a node with 110 pods writes 18 MiB of samples, which
need twice that room, 24 MiB of cAdvisor's series, and 12 MiB from /proc if it has 64 cores.
Scraped series share the budget of series, and add to it from the first day.
*/}}
{{- define "rollcall.disk" -}}
{{- $days := divf (include "rollcall.retentionHours" .) 24 | ceil | int64 }}
{{- $scraped := 0 }}
{{- if .Values.scrape.enabled }}
  {{- $scraped = mul $days (include "rollcall.mebibytes" (.Values.scrape.diskPerDay | default "256Mi")) }}
{{- end }}
{{- $days = gt $days 1 | ternary $days 0 }}
{{- $samples := max 128 (mul 64 $days) }}
{{- /* An agent restores its own history as one more copy, and copies are not spread evenly. */}}
{{- $histories := add .Values.copies.count 2 }}
{{- $copies := include "rollcall.size" (list . .Values.copies.maxDisk 256 (add (max 256 (mul 64 $days $histories)) (mul 2 $scraped))) }}
{{- $series := include "rollcall.size" (list . .Values.sources.maxDisk 32 (add (max 32 (mul 48 $days)) $scraped)) -}}
samples: {{ $samples }}Mi
series: {{ $series }}
copies: {{ $copies }}
{{- $limit := .Values.persistence.sizeLimit }}
{{- if or $limit (kindIs "string" $limit) }}
{{- /* Agents keep their copies for a while after copies are turned off. */}}
{{- $own := include "rollcall.size" (list . $limit 256 (mul 2 $samples)) }}
volume: {{ add (include "rollcall.mebibytes" $own) (include "rollcall.mebibytes" $copies) (include "rollcall.mebibytes" $series) }}Mi
{{- else }}
volume: {{ $limit }}
{{- end }}
{{- end }}

{{/*
A size that the user has set, or else the derived one: (list . VALUE DEFAULT DERIVED), the last two in Mi.
Earlier charts had DEFAULT in their values. With --reuse-values it is still there, and does not count as set.
*/}}
{{- define "rollcall.size" -}}
{{- $value := index . 1 }}
{{- $default := index . 2 }}
{{- $earlierChart := dig "copies" "maxDisk" "absent" ((index . 0).Values.defaults | default dict) }}
{{- if or (not $value) (and $earlierChart (eq (toString $value) (print $default "Mi"))) -}}
{{ max $default (index . 3) }}Mi
{{- else -}}
{{ $value }}
{{- end }}
{{- end }}

{{/* A quantity in Mi, rounded up: "1Gi", or a number of bytes. */}}
{{- define "rollcall.mebibytes" -}}
{{- $units := dict "" 1 "m" 1e-3 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "E" 1e18 "Ki" 0x1p10 "Mi" 0x1p20 "Gi" 0x1p30 "Ti" 0x1p40 "Pi" 0x1p50 "Ei" 0x1p60 }}
{{- $unit := regexFind "[A-Za-z]*$" (toString .) }}
{{- divf (mulf (trimSuffix $unit (toString .)) (get $units $unit)) 0x1p20 | ceil | int64 }}
{{- end }}
