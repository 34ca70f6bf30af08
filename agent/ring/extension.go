package ring

import (
	"cmp"
	"errors"
	"iter"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// The key of an extension chunk has an empty namespace and a non-empty name.
// Agents of 48f31bd never read such chunks, but count them and delete them with their block.
//
//	namespace  name       UID    entities
//	""         "*"        ""     the node, which has no name
//	""         NAMESPACE  ""     the namespace's pods, by name
//	""         NAMESPACE  CLAIM  the volume
//
// Agents of 48f31bd would treat a regular chunk with an unknown metric as damaged.

const extensionNode = "*"

// extensionRef returns the name of the extension chunk of a namespace's pods or, if claim is not
// empty, of a volume. The node's namespace is empty. The stored format has only the fields of a pod for it.
func extensionRef(namespace, claim string) model.PodRef {
	return model.PodRef{Name: cmp.Or(namespace, extensionNode), UID: claim}
}

// parseExtensionRef is the inverse of extensionRef.
func parseExtensionRef(ref model.PodRef) (namespace, claim string) {
	if ref.Name == extensionNode {
		return "", ref.UID
	}
	return ref.Name, ref.UID
}

// extensionGroups returns the samples of a scrape that belong in extension chunks.
func extensionGroups(s *model.Scrape) []model.PodSamples {
	var all []model.PodSamples
	for i := range s.Groups {
		g := &s.Groups[i]
		if len(g.Samples) == 0 || g.Samples[0].Name != "" || model.Metrics(g.Samples[0].Present())&model.Extended == 0 {
			continue
		}
		own := g.Samples[0]
		own.Name = g.Pod.Name
		own.Keep(model.Extended)
		ref := extensionRef(g.Pod.Namespace, "")
		if n := len(all); n == 0 || all[n-1].Pod != ref {
			all = append(all, model.PodSamples{Pod: ref})
		}
		last := &all[len(all)-1]
		if n := len(last.Samples); n > 0 && last.Samples[n-1].Name == own.Name && last.Samples[n-1].Start == own.Start {
			continue // another UID, which this chunk cannot distinguish
		}
		last.Samples = append(last.Samples, own)
	}
	for i := range s.Volumes {
		v := &s.Volumes[i]
		all = append(all, model.PodSamples{Pod: extensionRef(v.Pod.Namespace, v.Pod.Name), Samples: v.Samples})
	}
	return all
}

// A joiner merges the metrics of [model.Extended] back into their original samples.
type joiner struct {
	view     *view
	extended map[extensionKey]model.Values // of a piece
	decoder  chunk.Decoder
	builder  chunk.Builder
	samples  []model.Sample // of a slot
	coded    []byte
}

// An extensionKey identifies a sample of the node or of a pod.
type extensionKey struct {
	namespace, pod string
	start, slot    int64
}

func newJoiner(v *view) *joiner {
	j := &joiner{view: v}
	j.builder.Without = ^v.query.Metrics
	return j
}

// entries yields the chunks of the node or pods in a piece, with the requested metrics. It yields
// an error for each unreadable chunk.
func (j *joiner) entries(p piece) iter.Seq2[entry, error] {
	return func(yield func(entry, error) bool) {
		if err := j.read(p); err != nil && !yield(entry{}, err) {
			return
		}
		for e, err := range j.view.entries(p) {
			if err == nil {
				e.value, err = j.join(e.value)
			}
			if (e.value != nil || err != nil) && !yield(e, err) {
				return
			}
		}
	}
}

// read loads the extension chunks of a piece.
func (j *joiner) read(p piece) (failed error) {
	j.extended = map[extensionKey]model.Values{}
	for c, err := range j.view.extensions(p) {
		if err != nil {
			failed = errors.Join(failed, err)
			continue
		}
		namespace, claim := parseExtensionRef(c.Pod)
		if claim != "" || j.view.query.Pods == (namespace == "") {
			continue
		}
		for j.decoder.Reset(c); j.decoder.Next(); {
			if row, pod := j.decoder.Row(), j.view.query.Pod; pod == "" || pod == row.Name {
				j.extended[extensionKey{namespace, row.Name, row.Start, row.Slot}] = row.Values
			}
		}
		failed = errors.Join(failed, j.decoder.Err())
	}
	return failed
}

// join returns the chunk with the requested metrics, or nil if no sample matches. If the query
// names a container, all rows are kept, because the caller may need to check whether it exists at
// another time. The bytes are valid until the next call.
func (j *joiner) join(b []byte) ([]byte, error) {
	c, err := chunk.Parse(b)
	if err != nil {
		return nil, err
	}
	j.builder.Reset(c.Header)
	slot, q := int64(0), &j.view.query
	for j.decoder.Reset(c); j.decoder.Next(); {
		row := j.decoder.Row()
		if q.Container == "" && (row.Slot < q.From || row.Slot > q.To || !q.Where.Match(model.ContainerLabel, row.Name)) {
			continue
		}
		if row.Slot != slot {
			err = errors.Join(err, j.append(slot))
			slot = row.Slot
		}
		j.samples = append(j.samples, row.Sample)
		if row.Name != "" {
			continue
		}
		if extended, ok := j.extended[extensionKey{c.Pod.Namespace, c.Pod.Name, row.Start, slot}]; ok {
			own := &j.samples[len(j.samples)-1]
			for m := range model.NumMetrics {
				if x, ok := extended.Get(m); ok {
					own.Set(m, x)
				}
			}
		}
	}
	if err = errors.Join(err, j.decoder.Err(), j.append(slot)); err != nil {
		return nil, err
	}
	if slot == 0 {
		return nil, nil
	}
	j.coded = j.builder.AppendChunk(j.coded[:0])
	return j.coded, nil
}

// append adds the samples of a slot to the chunk under construction.
func (j *joiner) append(slot int64) error {
	if len(j.samples) == 0 {
		return nil
	}
	err := j.builder.Append(slot, j.samples)
	j.samples = j.samples[:0]
	return err
}

// volumes yields the chunks of volumes, under the names of their claims.
func (v *view) volumes(p piece) iter.Seq2[entry, error] {
	return func(yield func(entry, error) bool) {
		for c, err := range v.extensions(p) {
			namespace, claim := parseExtensionRef(c.Pod)
			c.Pod = model.PodRef{Namespace: namespace, Name: claim}
			if (err != nil || claim != "" && matches(&v.query, c.Pod)) && !yield(entry{value: c.Append(nil)}, err) {
				return
			}
		}
	}
}
