package apiserver

import (
	"io"
	"net/http"
	"strconv"
	"sync"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/scheme"
)

// A configMap is a ConfigMap that clients can get and update. It is safe for concurrent use.
type configMap struct {
	mu      sync.Mutex
	version int
	object  *corev1.ConfigMap
}

// serveConfigMap serves a ConfigMap that is empty at first.
func (s *Server) serveConfigMap(namespace, name string) {
	c := &configMap{}
	c.store(&corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name, CreationTimestamp: created}})
	path := "/api/v1/namespaces/" + namespace + "/configmaps/" + name
	s.mux.HandleFunc("GET "+path, c.get)
	s.mux.HandleFunc("PUT "+path, c.update)
}

func (c *configMap) store(o *corev1.ConfigMap) {
	c.version++
	o.ResourceVersion = strconv.Itoa(c.version)
	c.object = o
}

func (c *configMap) get(w http.ResponseWriter, r *http.Request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	reply(w, r, http.StatusOK, c.object)
}

func (c *configMap) update(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return // The client is gone.
	}
	var updated corev1.ConfigMap
	if err := runtime.DecodeInto(scheme.Codecs.UniversalDeserializer(), body, &updated); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if updated.ResourceVersion != c.object.ResourceVersion {
		http.Error(w, "the object has been modified", http.StatusConflict)
		return
	}
	c.store(&updated)
	reply(w, r, http.StatusOK, c.object)
}
