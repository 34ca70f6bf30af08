package truth

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"slices"

	"github.com/klauspost/compress/snappy"
	"github.com/prometheus/common/expfmt"
	prommodel "github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/prompb"
	"github.com/prometheus/prometheus/promql/parser"
)

// network is a metric that is sampled in every fourth slot. PromQL interpolates it, but other
// systems must receive only measurements.
const network = "container_network_receive_bytes_total"

// earlier returns the seconds before a period on which a metric's samples may depend.
func earlier(name string) int64 {
	if name == network {
		return 8 * Slot // two measurements
	}
	return 0
}

// exported returns a random metric, and a selector of some of its series.
func (j *Judge) exported() (name, namespace string, matchers []*labels.Matcher, err error) {
	if name, namespace = j.metric(); j.Rand.IntN(4) == 0 {
		name = network
	}
	matchers, err = parser.NewParser(parser.Options{}).ParseMetricSelector(selector(name, namespace))
	return name, namespace, matchers, err
}

// RemoteRead checks that remote read returns all measurements and stale markers of a period, and
// nothing else.
func (j *Judge) RemoteRead(ctx context.Context) error {
	name, namespace, matchers, err := j.exported()
	if err != nil {
		return err
	}
	from, to := j.period()
	query := &prompb.Query{StartTimestampMs: from * 1000, EndTimestampMs: to * 1000}
	for _, m := range matchers {
		query.Matchers = append(query.Matchers, &prompb.LabelMatcher{Type: prompb.LabelMatcher_Type(m.Type), Name: m.Name, Value: m.Value})
	}
	got, err := j.read(ctx, query)
	if err == nil {
		err = j.verdict(question{
			namespace: namespace, times: steps(from, to, 1), window: earlier(name), tolerance: exact,
			truth: func(h *History) (Values, error) {
				all := Values{}
				for _, s := range h.series(name, j.Store).matching(matchers) {
					series := identify(s.Metric.Map())
					for i, p := range s.Floats {
						// A marker is optional if the sample that it ends precedes the period.
						_, served := got.values[Key{series, p.T}]
						optional := value.IsStaleNaN(p.F) && s.Floats[i-1].T < from*1000
						if from*1000 <= p.T && p.T <= to*1000 && (served || !optional) {
							all.add(series, p.T, p.F)
						}
					}
				}
				return all, nil
			},
		}, got)
	}
	return about(fmt.Sprintf("remote read of %s from %d to %d", selector(name, namespace), from, to), err)
}

func (j *Judge) read(ctx context.Context, query *prompb.Query) (got result, err error) {
	req, err := (&prompb.ReadRequest{Queries: []*prompb.Query{query}}).Marshal()
	if err != nil {
		return got, err
	}
	body, incomplete, err := j.sendTwice(ctx, "/api/v1/read", snappy.Encode(nil, req))
	if err != nil {
		return got, err
	}
	if body, err = snappy.Decode(nil, body); err != nil {
		return got, err
	}
	var resp prompb.ReadResponse
	err = resp.Unmarshal(body)
	got = result{values: Values{}, incomplete: incomplete}
	for _, r := range resp.Results {
		for _, s := range r.Timeseries {
			name := identify(s.ToLabels(&labels.ScratchBuilder{}, nil).Map())
			for _, p := range s.Samples {
				got.values.add(name, p.Timestamp, p.Value)
			}
		}
	}
	return got, err
}

// sendTwice is send for a protocol without warnings. The request under /strict shows whether
// nodes are missing.
func (j *Judge) sendTwice(ctx context.Context, path string, req []byte) (body []byte, incomplete bool, err error) {
	if body, err = j.send(ctx, path, req); err == nil && !j.Store {
		incomplete, err = j.refused(ctx, "/strict"+path, req)
	}
	return body, incomplete, err
}

// Federate checks that /federate returns the last measurement of each series that has not ended.
func (j *Judge) Federate(ctx context.Context) error {
	name, namespace, matchers, err := j.exported()
	if err != nil {
		return err
	}
	got, err := j.scrape(ctx, "/federate?match[]="+url.QueryEscape(selector(name, namespace)))
	if err == nil {
		err = j.verdict(question{
			namespace: namespace, times: []int64{j.Now().Unix()}, window: earlier(name), tolerance: exact,
			truth: func(h *History) (Values, error) {
				return j.newest(h, h.series(name, false).matching(matchers), got.values), nil
			},
		}, got)
	}
	return about("federation of "+selector(name, namespace), err)
}

// newest returns the last sample of each series that has not ended. An old one is optional, because
// the series of a silent node end after about a minute.
func (j *Judge) newest(h *History, all Database, got Values) Values {
	want, now := Values{}, j.Now().Unix()
	for _, s := range all {
		series, last := identify(s.Metric.Map()), s.Floats[len(s.Floats)-1]
		_, served := got[Key{series, last.T}]
		old := slices.Max(h.slots(s.Metric.Get("node"))) <= now-2*Slot || last.T/1000 <= now-8*Slot
		if !value.IsStaleNaN(last.F) && (served || !old) {
			want.add(series, last.T, last.F)
		}
	}
	return want
}

func (j *Judge) scrape(ctx context.Context, path string) (result, error) {
	body, incomplete, err := j.sendTwice(ctx, path, nil)
	got := result{values: Values{}, incomplete: incomplete}
	decoder := expfmt.SampleDecoder{Dec: expfmt.NewDecoder(bytes.NewReader(body), expfmt.NewFormat(expfmt.TypeTextPlain)), Opts: &expfmt.DecodeOptions{}}
	for err == nil {
		var samples prommodel.Vector
		if err = decoder.Decode(&samples); errors.Is(err, io.EOF) {
			return got, nil
		}
		for _, s := range samples {
			all := map[string]string{}
			for name, v := range s.Metric {
				all[string(name)] = string(v)
			}
			got.values.add(identify(all), int64(s.Timestamp), float64(s.Value))
		}
	}
	return got, err
}
