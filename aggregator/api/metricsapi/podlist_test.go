package metricsapi

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apiserver/pkg/registry/rest"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/pods"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// someText is a name as Kubernetes has them, or whatever else a node may send.
func someText(r *rand.Rand) string {
	b := make([]byte, r.IntN(300)>>r.IntN(9))
	alphabet := "abcdefghijklmnopqrstuvwxyz0123456789-./"
	for i := range b {
		b[i] = alphabet[r.IntN(len(alphabet))]
		if r.IntN(50) == 0 {
			b[i] = byte(r.IntN(256))
		}
	}
	return string(b)
}

// someNumber has any number of digits.
func someNumber(r *rand.Rand) uint64 { return r.Uint64() >> (1 + r.IntN(63)) }

func someList(r *rand.Rand) *podList {
	l := &podList{formats: newFormats(), Items: []podUsage{}}
	if r.IntN(2) == 0 {
		l.Continue = someText(r)
	}
	var labels *pods.Labels
	for range r.IntN(200) >> r.IntN(8) {
		if r.IntN(3) == 0 {
			set := map[string]string{}
			for range r.IntN(6) {
				set[someText(r)] = someText(r)
			}
			labels = pods.NewLabels(set)
		}
		end := int64(someNumber(r)>>24) * 1000
		u := podUsage{pod: &pods.Pod{Namespace: "n" + someText(r), Name: "p" + someText(r), Labels: labels}, begin: end - r.Int64N(60_000), end: end}
		for range 1 + r.IntN(4) {
			u.containers = append(u.containers, containerUsage{someText(r), amounts{someNumber(r), someNumber(r), someNumber(r), r.IntN(2) == 0}})
		}
		l.Items = append(l.Items, u)
	}
	return l
}

// Lists are, byte for byte, what k8s.io/apimachinery makes of the API's objects.
func TestEncodingIsKubernetes(t *testing.T) { testEncodingIsKubernetes(t, 30) }

func TestEncodingIsKubernetes_Slow(t *testing.T) {
	testenv.Slow(t, "tries more seeds")
	testEncodingIsKubernetes(t, 300)
}

func testEncodingIsKubernetes(t *testing.T, seeds uint64) {
	scheme := newScheme()
	codecs := serializer.NewCodecFactory(scheme)
	streaming := serializer.NewCodecFactory(scheme, serializer.WithStreamingCollectionEncodingToJSON(), serializer.WithStreamingCollectionEncodingToProtobuf())
	for seed := range seeds {
		l := someList(rand.New(rand.NewPCG(seed, 1)))
		for _, factory := range []serializer.CodecFactory{codecs, streaming} {
			for _, info := range factory.SupportedMediaTypes() {
				for name, s := range map[string]runtime.Serializer{info.MediaType: info.Serializer, info.MediaType + ", pretty": info.PrettySerializer} {
					if s == nil {
						continue
					}
					encoder := factory.EncoderForVersion(s, versions[seed%2])
					var ours, theirs bytes.Buffer
					wrong, err := encoder.Encode(l.GetObject(), &theirs), encoder.Encode(l, &ours)
					if fmt.Sprint(err) != fmt.Sprint(wrong) { // YAML refuses some bytes
						t.Fatalf("seed %d, %s: %v; Kubernetes' own: %v", seed, name, err, wrong)
					}
					if !bytes.Equal(ours.Bytes(), theirs.Bytes()) {
						t.Fatalf("seed %d, %s:\n%q\nwant\n%q", seed, name, &ours, &theirs)
					}
				}
			}
		}
	}
}

// A witness is a list that says which encoders it is given.
type witness struct {
	podList
	seen func(runtime.Identifier)
}

func (w *witness) CacheEncode(id runtime.Identifier, encode func(runtime.Object, io.Writer) error, out io.Writer) error {
	w.seen(id)
	return w.podList.CacheEncode(id, encode, out)
}

type witnessStorage struct {
	podStorage
	list *witness
}

func (s witnessStorage) List(context.Context, *internalversion.ListOptions) (runtime.Object, error) {
	return s.list, nil
}

// The API server has the encoders that lists stand in for.
func TestFormatsAreTheServers(t *testing.T) {
	var got format
	known := newFormats()
	list := &witness{seen: func(id runtime.Identifier) { got = known[id] }}
	s := serve(t, newFleet())
	storage := witnessStorage{s.storage["pods"].(podStorage), list}
	c := serveStorage(t, map[string]rest.Storage{"pods": storage})
	for _, v := range versions {
		for _, accept := range []string{runtime.ContentTypeJSON, runtime.ContentTypeProtobuf} {
			if rec := c.get("/apis/"+v.String()+"/pods", accept); rec.Code != http.StatusOK {
				t.Fatal(rec.Code, rec.Body)
			}
			if want := (format{accept, v}); got != want {
				t.Errorf("the server's encoder is taken for %v, want %v", got, want)
			}
		}
	}
}
