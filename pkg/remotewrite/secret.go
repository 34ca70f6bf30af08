package remotewrite

import (
	"os"
	"path/filepath"
)

// secretDir is where the manifests mount the Secret from which the environment variables come.
const secretDir = "/var/run/rollcall-remote-write"

// A mountedSecret is the volume of that Secret. The kubelet updates its files, so renewed certificates need no restart.
// Passwords and tokens are not read from there, because they may change together with the URL.
type mountedSecret struct {
	exists bool
	// files has the paths of certificates and keys, by setting.
	files map[string]string
}

// findSecret omits a file that differs from its variable, because the variable then has another origin.
func findSecret(dir string) mountedSecret {
	if _, err := os.Stat(dir); err != nil {
		return mountedSecret{}
	}
	m := mountedSecret{exists: true, files: map[string]string{}}
	for _, setting := range []string{"ca-file", "cert-file", "key-file"} {
		path := filepath.Join(dir, envName(setting))
		content, _ := os.ReadFile(path) // The variable serves without the file.
		if len(content) > 0 && string(content) == os.Getenv(envName(setting)) {
			m.files[setting] = path
		}
	}
	return m
}
