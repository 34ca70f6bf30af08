package kubelet

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	stats "k8s.io/kubelet/pkg/apis/stats/v1alpha1"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// maxValues limits the values in one document, and thereby the decoding time. The kubelet writes
// one value per 23 bytes, or 730,000 in DefaultMaxBody.
const maxValues = 1 << 20

// Decode converts a Summary API response of either form into samples. It decodes the node and each
// pod separately, into the types of k8s.io/kubelet.
//
// Unknown fields are ignored. Missing fields and values out of range are absent from the result, and
// so are pods and containers with invalid names. A pod is also absent if it is too large, or if the
// kubelet's types reject one of its values. The node loses only the field with such a value. skipped
// describes the invalid parts in at most 20 lines of text.
//
// Decode fails only if body is not a single JSON object that contains a "node" object, or has too many
// values. The error is then an [*Error] of kind [Malformed].
//
// The scrape is ordered as [model.Scrape] requires and shares no memory with body.
func Decode(body []byte) (scrape model.Scrape, skipped []string, err error) {
	r := Response{Body: body}
	if failure := decodeResponse(&r); failure != nil {
		return model.Scrape{}, nil, failure
	}
	return r.Scrape, r.Skipped, nil
}

// decodeResponse sets Scrape, Ended, Skipped and LacksPods from the body.
func decodeResponse(resp *Response) *Error {
	var d decoder
	if err := d.readDocument(resp.Body); err != nil {
		return &Error{Kind: Malformed, Status: resp.Status, Err: err}
	}
	resp.Scrape, resp.Ended = d.finish()
	resp.Skipped = d.notes.list()
	resp.LacksPods = d.lacksPods
	return nil
}

// A decoder reads one document. It reads one pod at a time and keeps only its samples.
type decoder struct {
	notes     notes
	lacksPods bool

	node           model.Sample
	nodeInterfaces []string // see [distinctiveInterfaces]
	// hasInvalidNetwork is set if a part of the node's network was skipped, so that nodeInterfaces may lack some.
	hasInvalidNetwork bool
	pods              []podEntry
	morePods          int // beyond maxPods
	volumes           []model.PodSamples
	moreVolumes       int // beyond maxVolumes
}

// readDocument reads the whole body.
func (d *decoder) readDocument(body []byte) error {
	if n := bytes.Count(body, []byte{','}); n > maxValues {
		return fmt.Errorf("%d values, at most %d are read", n, maxValues)
	}
	if text := bytes.TrimSpace(body); !bytes.HasPrefix(text, []byte{'{'}) {
		return fmt.Errorf("not a JSON object: starts with %.40q", text)
	}
	// A pod's network depends on the node's, so the node is read first, wherever it is.
	if err := d.readNode(newStream(body)); err != nil {
		return err
	}
	return d.readPods(newStream(body))
}

// readNode reads the document up to the end of its node.
func (d *decoder) readNode(s *stream) error {
	var node *stats.NodeStats
	for name := range s.members {
		if strings.EqualFold(name, "node") && s.nextIs("{") {
			node = d.decodeNode(s)
			break
		}
		s.skip()
	}
	if s.err != nil {
		return fmt.Errorf("decode: %w", s.err)
	}
	if node == nil {
		return errors.New(`no "node" object: this is not the Summary API`)
	}
	d.node = d.nodeSample(node)
	d.nodeInterfaces = distinctiveInterfaces(node.Network)
	return nil
}

// decodeNode decodes the next value, which is the node, without its invalid fields.
func (d *decoder) decodeNode(s *stream) *stats.NodeStats {
	var node stats.NodeStats
	for name := range s.members {
		var value json.RawMessage
		if err := s.decode(&value); err != nil {
			d.notes.add(place{}, "%s skipped: %v", sanitize(name), err)
			continue
		}
		err := mergeIntoNode(&node, name, value)
		if err == nil {
			continue
		}
		d.hasInvalidNetwork = d.hasInvalidNetwork || strings.EqualFold(name, "network")
		var fields map[string]json.RawMessage
		if json.Unmarshal(value, &fields) != nil || len(fields) == 0 {
			d.notes.add(place{}, "%s skipped: %s", sanitize(name), describeInvalid(err))
			continue
		}
		for _, field := range slices.Sorted(maps.Keys(fields)) {
			if err := mergeIntoNode(&node, name, map[string]json.RawMessage{field: fields[field]}); err != nil {
				d.notes.add(place{}, "%s skipped: %s", sanitize(name+"."+field), describeInvalid(err))
			}
		}
	}
	return &node
}

// mergeIntoNode decodes one member into node. If the member is invalid, node does not change.
func mergeIntoNode(node *stats.NodeStats, name string, value any) error {
	member, err := json.Marshal(map[string]any{name: value})
	if err != nil {
		return err
	}
	// A failed Unmarshal leaves 0 in the place of an invalid number, so the first attempt uses a spare node.
	if err := json.Unmarshal(member, new(stats.NodeStats)); err != nil {
		return err
	}
	node.SystemContainers = nil // unused, and repeated members would accumulate in them
	return json.Unmarshal(member, node)
}

// readPods reads the whole document, and keeps the samples of its pods.
func (d *decoder) readPods(s *stream) error {
	for name := range s.members {
		switch {
		case !strings.EqualFold(name, "pods") || s.nextIs("null"):
			s.skip()
		case s.nextIs("["):
			d.readPodList(s)
		default:
			d.notes.add(place{whole: true}, "pods is not a list")
			d.lacksPods = true
			s.skip()
		}
	}
	if s.err != nil {
		return fmt.Errorf("decode: %w", s.err)
	}
	if rest := s.rest(); len(rest) > 0 {
		return fmt.Errorf("content after the JSON document, at byte %d of %d", len(s.data)-len(rest), len(s.data))
	}
	return nil
}

// readPodList reads the next value, which is the list of pods.
func (d *decoder) readPodList(s *stream) {
	var pod stats.PodStats
	for range s.elements {
		pod = stats.PodStats{}
		err := s.decode(&pod)
		where := placeOfPod(pod.PodRef.Namespace, pod.PodRef.Name)
		if err != nil {
			d.notes.add(where, "pod skipped: %s", describeInvalid(err))
			d.lacksPods = true
			continue
		}
		d.addVolumes(where, pod.VolumeStats)
		d.addPod(where, &pod)
	}
}
