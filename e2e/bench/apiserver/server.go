package apiserver

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/client-go/kubernetes/scheme"

	"github.com/rollcall-metrics/rollcall/e2e/fleet/virtual"
)

// A Config describes the cluster.
type Config struct {
	// Nodes is the number of nodes at the start. Census may have more, for [Server.AddNode].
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
	// PodsPerDeployment is the number of replicas of each Deployment that names no nodes.
	PodsPerDeployment int
	// ConfigMaps names those in Namespace. They are empty until a client updates them.
	ConfigMaps []string
	// Custom has the objects of custom resources.
	Custom []*unstructured.Unstructured
	// ClientCA and FrontProxyCA are the CA certificates of clients and of the front proxy, in PEM.
	ClientCA, FrontProxyCA string
}

// A Server is the API server's [http.Handler]. It is safe for concurrent use.
type Server struct {
	mux *http.ServeMux

	mu    sync.Mutex // held while nodes or pods change
	nodes *nodeList
	pods  *roll
}

// New returns a server whose objects do not change until [Server.Run] is called.
func New(cfg Config) *Server {
	s := &Server{mux: http.NewServeMux(), nodes: newNodeList(cfg), pods: newRoll(cfg, time.Now())}
	trusted := newResource(func() runtime.Object { return &corev1.ConfigMapList{} }, func() object { return &corev1.ConfigMap{} })
	trusted.set(1, func(int) object { return trust(cfg.ClientCA, cfg.FrontProxyCA) })
	agent := newResource(func() runtime.Object { return &appsv1.DaemonSetList{} }, func() object { return &appsv1.DaemonSet{} })
	agent.set(1, func(int) object { return daemonSet(cfg.Namespace, cfg.Agentless) })

	s.mux.HandleFunc("GET /version", func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `{"major":"1","minor":"36","gitVersion":"v1.36.3"}`)
	})
	s.mux.Handle("GET /api/v1/nodes", s.nodes)
	s.mux.Handle("GET /api/v1/pods", s.pods)
	s.mux.Handle("GET /api/v1/namespaces/"+trustNamespace+"/configmaps", trusted)
	s.mux.HandleFunc("GET /api/v1/namespaces/"+trustNamespace+"/configmaps/"+trustName, func(w http.ResponseWriter, r *http.Request) {
		reply(w, r, http.StatusOK, trust(cfg.ClientCA, cfg.FrontProxyCA))
	})
	s.mux.Handle("GET /apis/apps/v1/namespaces/"+cfg.Namespace+"/daemonsets", agent)
	s.mux.HandleFunc("POST /apis/authorization.k8s.io/v1/subjectaccessreviews", reviewAccess)
	s.mux.HandleFunc("POST /apis/authentication.k8s.io/v1/tokenreviews", reviewToken)
	s.serveWorkloads(cfg)
	s.serveServices(cfg.Deployments)
	s.serveCustom(cfg.Custom)
	for _, name := range cfg.ConfigMaps {
		s.serveConfigMap(cfg.Namespace, name)
	}
	return s
}

// ServeHTTP implements [http.Handler].
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) { s.mux.ServeHTTP(w, r) }

// Run sends the heartbeats of nodes and replaces pods until ctx is done.
func (s *Server) Run(ctx context.Context) {
	second := time.NewTicker(time.Second)
	defer second.Stop()
	began := time.Now()
	for {
		select {
		case <-ctx.Done():
			return
		case now := <-second.C:
			s.mu.Lock()
			s.nodes.beat(now.Sub(began))
			s.pods.move(now)
			s.mu.Unlock()
		}
	}
}

// AddNode adds the i-th node of the census, which must be absent, and its pods.
func (s *Server) AddNode(i int, created time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.nodes.add(node{i, metav1.NewTime(created)})
	s.pods.addNode(i)
}

// RemoveNode deletes the i-th node, which must be present, and its pods.
func (s *Server) RemoveNode(i int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pods.removeNode(i)
	s.nodes.remove(i)
}

// reply answers with an object: in protobuf, unless JSON is asked for.
func reply(w http.ResponseWriter, r *http.Request, status int, o runtime.Object) {
	info := wanted(r)
	w.Header().Set("Content-Type", info.MediaType)
	w.WriteHeader(status)
	_ = encoderOf(o, encoder(info.Serializer)).Encode(o, w) // a client that hung up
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

// encoderOf returns the encoder of an object. typed serves all but custom resources, which have only JSON.
func encoderOf(o runtime.Object, typed runtime.Encoder) runtime.Encoder {
	if _, custom := o.(runtime.Unstructured); custom {
		return unstructured.UnstructuredJSONScheme
	}
	return typed
}

// wanted is how the client wants an answer coded.
func wanted(r *http.Request) runtime.SerializerInfo {
	mediaType := runtime.ContentTypeJSON
	if strings.Contains(r.Header.Get("Accept"), runtime.ContentTypeProtobuf) {
		mediaType = runtime.ContentTypeProtobuf
	}
	info, _ := runtime.SerializerInfoForMediaType(scheme.Codecs.SupportedMediaTypes(), mediaType)
	return info
}
