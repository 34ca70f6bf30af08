package agents

import (
	"errors"
	"io/fs"
	"net/http"
	"testing"
)

func TestReadOfDeletedClusterFile(t *testing.T) {
	f := newFleet(t)
	f.serve(f.agentTLS(node), http.NotFound)
	if _, err := f.client(Config{}).ReadClusterLog(t.Context(), node, "a"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("got %v, want %v", err, fs.ErrNotExist)
	}
}
