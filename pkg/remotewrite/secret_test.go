package remotewrite

import (
	"os"
	"path/filepath"
	"testing"
)

func TestMountedCertificateIsRenewed(t *testing.T) {
	dir := t.TempDir()
	mount := func(name, content string) {
		if err := os.WriteFile(filepath.Join(dir, envPrefix+name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	cfg, _ := configure(t, env{"CERT": "old", "CA": "from extraEnv"})
	mount("CERT", "old")
	mount("CA", "overridden")
	cfg.mounted = findSecret(dir)
	mount("CERT", "renewed")
	for setting, want := range map[string]string{"cert-file": "renewed", "ca-file": "from extraEnv", "key-file": ""} {
		if got, err := cfg.readPEM(setting, ""); got != want || err != nil {
			t.Errorf("%s is %q with the error %v, want %q", setting, got, err, want)
		}
	}
}

func TestMountedSecretWithoutURLIsInvalid(t *testing.T) {
	cfg, _ := configure(t, env{"URL": ""})
	if cfg.Enabled() {
		t.Error("remote write is on without any setting")
	}
	cfg.mounted = findSecret(t.TempDir())
	if !cfg.Enabled() || cfg.Validate() == nil {
		t.Error("an empty Secret is not reported")
	}
}
