package kubelet

import (
	"bytes"
	"errors"
	"fmt"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// maxValues limits the values in one document, and thereby the decoding time. The kubelet writes
// one value per 23 bytes, or 730,000 in DefaultMaxBody.
const maxValues = 1 << 20

// Decode converts a Summary API response of either form into samples.
//
// It is lenient. Unknown fields are ignored. Missing and invalid fields are absent from the result,
// and so are pods and containers with invalid names. skipped describes the invalid parts in at most
// 20 lines of text. Decode fails only if body is not a single JSON object that contains a "node"
// object. The error is then an [*Error] of kind [Malformed].
//
// Where JSON is ambiguous, Decode follows encoding/json: names match in any case, the later of two
// members with the same name wins, and two objects with the same name are merged. The exception is
// two lists with the same name: Decode uses the later one, whereas encoding/json mixes them.
//
// The scrape is ordered as [model.Scrape] requires and shares no memory with body.
func Decode(body []byte) (scrape model.Scrape, skipped []string, err error) {
	r := Response{Body: body}
	if failure := decodeResponse(&r); failure != nil {
		return model.Scrape{}, nil, failure
	}
	return r.Scrape, r.Skipped, nil
}

// decodeResponse sets Scrape, Ended and Skipped from the body.
func decodeResponse(resp *Response) *Error {
	d := &decoder{scan: scanner{data: resp.Body}}
	if err := d.document(); err != nil {
		return &Error{Kind: Malformed, Status: resp.Status, Err: err}
	}
	resp.Scrape, resp.Ended = d.finish()
	resp.Skipped = d.notes.list()
	return nil
}

// A decoder reads one document. It reads one pod at a time and keeps only its samples.
type decoder struct {
	scan  scanner
	notes notes
	names names

	hasNode    bool
	nodeSample model.Sample
	podsAt     int // offset of the pods if they precede the node, or 0
	pods       []podEntry
	morePods   int // beyond maxPods

	// The entities being read. A network interface is read like an entity.
	node, pod, container, nic, volume entity
	containers                        []model.Sample // the pod's containers that have a valid name
	moreContainers                    int            // beyond maxContainers
	volumes                           []model.PodSamples
	moreVolumes                       int    // beyond maxVolumes
	flaws                             []flaw // in the node or pod
	mute                              bool   // flaws are not recorded

	nodeInterfaces [][]byte // names of the node's interfaces, in data

	lastText []byte // the source of lastTime; most timestamps equal the previous one
	lastTime instant
}

// document reads the whole body.
func (d *decoder) document() error {
	body := d.scan.data
	if n := bytes.Count(body, []byte{','}); n > maxValues {
		return fmt.Errorf("%d values, at most %d are read", n, maxValues)
	}
	if d.scan.peek() != '{' {
		return fmt.Errorf("not a JSON object: starts with %.40q", bytes.TrimSpace(body))
	}
	d.object(documentFields, nil)
	if d.podsAt > 0 && d.hasNode {
		end := d.scan.pos
		d.scan.pos = d.podsAt
		d.readPods()
		d.scan.pos = end
	}
	if d.scan.err != nil {
		return fmt.Errorf("decode: %w", d.scan.err)
	}
	d.scan.peek()
	if d.scan.pos < len(body) {
		return fmt.Errorf("content after the JSON document, at byte %d of %d", d.scan.pos, len(body))
	}
	if !d.hasNode {
		return errors.New(`no "node" object: this is not the Summary API`)
	}
	return nil
}

// object reads an object into e.
func (d *decoder) object(of *field, e *entity) {
	guess := 0
	for more := d.scan.begin('{'); more; more = d.scan.next('}') {
		var f *field
		if guess < len(of.fields) && d.scan.accept(of.fields[guess].quoted) {
			f = of.fields[guess] // the usual case
			guess++
		} else {
			f, guess = of.find(d.scan.text(), guess)
			d.scan.expect(":")
		}
		if f == nil || f.kind == unused {
			d.scan.skip()
			continue
		}
		d.value(f, e)
	}
}

// value reads the value of a field.
func (d *decoder) value(f *field, e *entity) {
	switch c := d.scan.peek(); {
	case c == 'n':
		d.scan.skip()
		if !f.fixed {
			d.unset(f, e)
		}
	case f.kind == numberField:
		d.number(f, e)
	case f.kind == timeField:
		d.time(f, e)
	case f.kind == textField && c == '"':
		e.texts[f.slot] = d.scan.text()
	case f.kind == objectField && c == '{':
		d.object(f, e)
	case f.kind == nodeObject && c == '{':
		d.readNode()
	case f.kind == podList && c == '[' && !d.hasNode:
		d.podsAt = d.scan.pos // a pod's network depends on the node's, so read the pods later
		d.scan.skip()
	case f.kind == podList && c == '[':
		d.podsAt = 0
		d.readPods()
	case f.kind == containerList && c == '[':
		d.readContainers()
	case f.kind == interfaceList && c == '[':
		d.readInterfaces(e)
	case f.kind == volumeList && c == '[':
		d.readVolumes()
	default:
		d.wrongType(f.path)
		d.scan.skip()
		if e == nil {
			d.flushFlaws(place{whole: true})
		}
	}
}

// unset removes any earlier value of a field.
func (d *decoder) unset(f *field, e *entity) {
	switch f.kind {
	case numberField:
		e.unset(model.Metric(f.slot))
	case timeField:
		e.times[f.slot] = instant{}
	case textField: // null leaves a name unchanged
	case objectField:
		for _, member := range f.fields {
			d.unset(member, e)
		}
	case podList:
		d.podsAt, d.pods, d.morePods = 0, d.pods[:0], 0
		d.volumes, d.moreVolumes = d.volumes[:0], 0
	case containerList:
		d.containers, d.moreContainers = d.containers[:0], 0
	case interfaceList:
		e.network = network{}
	}
}

// number reads a metric.
func (d *decoder) number(f *field, e *entity) {
	metric := model.Metric(f.slot)
	e.unset(metric)
	v, ok := uint64(0), false
	if c := d.scan.peek(); isDigit(c) || c == '-' {
		v, ok = d.scan.number()
	} else {
		d.scan.skip()
	}
	switch {
	case !ok:
		e.invalid |= 1 << metric
		d.flaw("%s is not an unsigned integer", f.path)
	case v > f.limit:
		e.invalid |= 1 << metric
		d.flaw("%s is out of range: %d", f.path, v)
	default:
		e.sample.Set(metric, v)
	}
}

// time reads a time.
func (d *decoder) time(f *field, e *entity) {
	var t instant
	ok := d.scan.peek() == '"'
	if ok {
		t, ok = d.parseTime(d.scan.text())
	} else {
		d.scan.skip()
	}
	e.times[f.slot] = t
	if !ok {
		d.flaw("%s is not a valid time", f.path)
	}
}

// parseTime accepts the format of metav1.Time (RFC 3339), from 1970 on. The kubelet writes an
// unknown time as null or as the year 1, or as the first second of 1970 if the runtime reported
// none.
func (d *decoder) parseTime(text []byte) (t instant, ok bool) {
	if d.lastTime.known && bytes.Equal(text, d.lastText) {
		return d.lastTime, true
	}
	parsed, err := time.Parse(time.RFC3339, string(text))
	switch {
	case err != nil:
		return instant{}, false
	case parsed.IsZero(), parsed.Unix() == 0:
		return instant{}, true
	case parsed.Unix() < 0:
		return instant{}, false
	}
	d.lastText, d.lastTime = text, instant{seconds: parsed.Unix(), known: true}
	return d.lastTime, true
}

// element reads one list entry as a new entity. ok is false if the entry is not an object. As in
// encoding/json, null is an empty object.
func (d *decoder) element(of *field, list string, e *entity) (ok bool) {
	*e = entity{}
	switch d.scan.peek() {
	case '{':
		d.object(of, e)
	case 'n':
		d.scan.skip()
	default:
		d.wrongType(list + "[]")
		d.scan.skip()
		return false
	}
	return d.scan.err == nil
}

func (d *decoder) readNode() {
	// d.node is not reset, because a second node object merges into the first.
	d.object(nodeFields, &d.node)
	d.hasNode = true
	d.nodeSample = d.sample(&d.node)
	d.flushFlaws(place{})
}

func (d *decoder) readPods() {
	d.pods, d.morePods = d.pods[:0], 0
	d.volumes, d.moreVolumes = d.volumes[:0], 0
	for more := d.scan.begin('['); more; more = d.scan.next(']') {
		d.containers, d.moreContainers = d.containers[:0], 0
		where := place{whole: true}
		if d.element(podFields, "pods", &d.pod) {
			d.addPod()
			where.namespace, where.pod = d.pod.texts[namespaceText], d.pod.texts[nameText]
			where.whole = len(where.namespace) == 0 && len(where.pod) == 0
		}
		d.flushFlaws(where)
		if len(d.pods) == 2*maxPods {
			d.dedupePods()
		}
	}
}

func (d *decoder) readContainers() {
	d.containers, d.moreContainers = d.containers[:0], 0
	for more := d.scan.begin('['); more; more = d.scan.next(']') {
		before := len(d.flaws)
		if d.element(containerFields, "containers", &d.container) {
			d.addContainer(d.flaws[before:])
		}
	}
}
