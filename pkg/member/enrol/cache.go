package enrol

import (
	"crypto/ecdsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
)

// cacheFile holds the certificate and its key as PEM, in [Config.CacheDir].
const cacheFile = "agent.pem"

// resume continues with the key and the certificate of the pod's previous process, if there are any. Enrolment needs the
// API server, so an agent that restarts during an outage would otherwise be unreachable until that ends. The client
// still requests a new certificate at once.
func (c *Client) resume() {
	if c.cfg.CacheDir == "" {
		return
	}
	err := c.readCache()
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		c.log.Warn("the cached certificate is not used", "dir", c.cfg.CacheDir, "err", err)
	}
}

func (c *Client) readCache() error {
	content, err := os.ReadFile(filepath.Join(c.cfg.CacheDir, cacheFile))
	if err != nil {
		return err
	}
	pair, err := tls.X509KeyPair(content, content)
	if err != nil {
		return err
	}
	peer, err := identity.PeerOf(pair.Leaf)
	if err != nil {
		return err
	}
	key, isECDSA := pair.PrivateKey.(*ecdsa.PrivateKey)
	switch {
	case !isECDSA:
		return errors.New("its key is not for ECDSA")
	case peer != c.id.Self():
		return fmt.Errorf("it names %s, this is %s", peer, c.id.Self())
	case time.Now().After(pair.Leaf.NotAfter):
		return errors.New("it has expired")
	}
	c.key = key
	c.current = pair.Leaf
	return nil
}

// cache stores the certificate and its key. The manifests up to 9bb9f453 lack the directory, which is no error.
func (c *Client) cache() {
	if c.cfg.CacheDir == "" {
		return
	}
	err := c.writeCache()
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		c.log.Warn("the certificate is not cached, so a restart needs the API server", "dir", c.cfg.CacheDir, "err", err)
	}
}

func (c *Client) writeCache() error {
	key, err := x509.MarshalPKCS8PrivateKey(c.key)
	if err != nil {
		return err
	}
	content := identity.EncodeCertificate(c.current)
	content = append(content, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...)
	path := filepath.Join(c.cfg.CacheDir, cacheFile)
	if err := os.WriteFile(path+".new", content, 0o600); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}
