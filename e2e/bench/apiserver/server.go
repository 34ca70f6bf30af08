package apiserver

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/netip"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/kubernetes/scheme"

	"github.com/rollcall-metrics/rollcall/e2e/fleet/virtual"
)

// heartbeat is how often a kubelet reports its node's status if nothing changes: its
// nodeStatusReportFrequency.
const heartbeat = 5 * time.Minute

// A Config describes the cluster.
type Config struct {
	Nodes int
	// Address returns the address of the i-th node.
	Address func(i int) netip.Addr
	// Census lists the pods, which belong to Deployments. It changes once per Resolution.
	Census      *virtual.Census
	Deployments []virtual.Deployment
	Resolution  time.Duration
	// Namespace is the namespace of the agents' DaemonSet.
	Namespace string
	// Agentless makes that DaemonSet select no node.
	Agentless bool
	// PodsPerDeployment is the number of replicas of each Deployment.
	PodsPerDeployment int
	// ClientCA and FrontProxyCA are the CA certificates of clients and of the front proxy, in PEM.
	ClientCA, FrontProxyCA string
}

// A Server is the API server's [http.Handler]. It is safe for concurrent use.
type Server struct {
	mux   *http.ServeMux
	nodes *resource
	pods  *roll
}

// New returns a server whose objects do not change until [Server.Run] is called.
func New(cfg Config) *Server {
	s := &Server{mux: http.NewServeMux(), pods: newRoll(cfg, time.Now())}
	s.nodes = newResource(func() runtime.Object { return &corev1.NodeList{} }, func() object { return &corev1.Node{} })
	s.nodes.set(cfg.Nodes, func(i int) object { return nodeObject(i, cfg.Address(i)) })
	trusted := newResource(func() runtime.Object { return &corev1.ConfigMapList{} }, func() object { return &corev1.ConfigMap{} })
	trusted.set(1, func(int) object { return trust(cfg.ClientCA, cfg.FrontProxyCA) })
	agent := newResource(func() runtime.Object { return &appsv1.DaemonSetList{} }, func() object { return &appsv1.DaemonSet{} })
	agent.set(1, func(int) object { return daemonSet(cfg.Namespace, cfg.Agentless) })
	services := newResource(func() runtime.Object { return &corev1.ServiceList{} }, func() object { return &corev1.Service{} })
	services.set(0, nil)

	s.mux.HandleFunc("GET /version", func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `{"major":"1","minor":"36","gitVersion":"v1.36.3"}`)
	})
	s.mux.Handle("GET /api/v1/nodes", s.nodes)
	s.mux.Handle("GET /api/v1/pods", s.pods)
	s.mux.Handle("GET /api/v1/services", services)
	s.mux.Handle("GET /api/v1/namespaces/"+trustNamespace+"/configmaps", trusted)
	s.mux.HandleFunc("GET /api/v1/namespaces/"+trustNamespace+"/configmaps/"+trustName, func(w http.ResponseWriter, r *http.Request) {
		reply(w, r, http.StatusOK, trust(cfg.ClientCA, cfg.FrontProxyCA))
	})
	s.mux.Handle("GET /apis/apps/v1/namespaces/"+cfg.Namespace+"/daemonsets", agent)
	s.mux.HandleFunc("POST /apis/authorization.k8s.io/v1/subjectaccessreviews", reviewAccess)
	s.mux.HandleFunc("POST /apis/authentication.k8s.io/v1/tokenreviews", reviewToken)
	s.serveWorkloads(cfg)
	return s
}

// ServeHTTP implements [http.Handler].
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) { s.mux.ServeHTTP(w, r) }

// Run sends the heartbeats of nodes and replaces pods until ctx is done.
func (s *Server) Run(ctx context.Context) {
	second := time.NewTicker(time.Second)
	defer second.Stop()
	began := time.Now()
	beats := 0
	for {
		select {
		case <-ctx.Done():
			return
		case now := <-second.C:
			nodes := s.nodes.latest()
			total := nodes.n
			var events []event
			for due := int(float64(total) * now.Sub(began).Seconds() / heartbeat.Seconds()); beats < due; beats++ {
				node := beats % total
				events = append(events, event{kind: watch.Modified, object: func() object { return nodes.object(node) }})
			}
			s.nodes.tell(nil, events)
			s.pods.move(now)
		}
	}
}

// reply answers with an object: in protobuf, unless JSON is asked for.
func reply(w http.ResponseWriter, r *http.Request, status int, o runtime.Object) {
	info := wanted(r)
	w.Header().Set("Content-Type", info.MediaType)
	w.WriteHeader(status)
	_ = encoder(info.Serializer).Encode(o, w) // a client that hung up
}

// kinds are those of what is served.
var kinds = func() *runtime.Scheme {
	s := runtime.NewScheme()
	utilruntime.Must(errors.Join(scheme.AddToScheme(s), metav1.AddMetaToScheme(s)))
	return s
}()

var (
	codecs   = serializer.NewCodecFactory(kinds)
	versions = schema.GroupVersions(kinds.PrioritizedVersionsAllGroups())
)

func encoder(s runtime.Serializer) runtime.Encoder { return codecs.EncoderForVersion(s, versions) }

// wanted is how the client wants an answer coded.
func wanted(r *http.Request) runtime.SerializerInfo {
	mediaType := runtime.ContentTypeJSON
	if strings.Contains(r.Header.Get("Accept"), runtime.ContentTypeProtobuf) {
		mediaType = runtime.ContentTypeProtobuf
	}
	info, _ := runtime.SerializerInfoForMediaType(scheme.Codecs.SupportedMediaTypes(), mediaType)
	return info
}
