package deps

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// othersFlags are the flags of other programs that our messages and documents name.
var othersFlags = map[string][]string{
	"kubectl": {
		"as", "as-group", "certificate-authority", "clusterrole", "serviceaccount", "dry-run", "field-selector", "from-file", "from-literal", "group", "ignore-not-found", "patch-file", "previous", "raw", "replicas", "server",
		"show-labels", "show-managed-fields", "show-swap", "subresource", "timeout", "tls-server-name", "to-revision", "type",
		"resource", "resource-name", "role", "verb",
	},
	"MariaDB and MySQL": {
		"auth-root-authentication-method", "bind-address", "datadir", "default-time-zone", "initialize-insecure",
		"innodb-buffer-pool-size", "innodb-flush-method", "innodb-log-file-size", "innodb-redo-log-capacity", "local-infile", "mysqlx",
		"no-defaults", "performance-schema", "skip-name-resolve", "skip-test-db", "socket", "tls-version", "tmpdir",
	},
	"Prometheus":    {"config", "storage", "web"}, // such as --web.enable-remote-write-receiver
	"Thanos":        {"compact", "tsdb"},
	"apt-get":       {"no-install-recommends"},
	"curl":          {"data-urlencode"},
	"etcd":          {"listen-metrics-urls"},
	"du":            {"inodes"},
	"node_exporter": {"collector"},
	"kube-state-metrics": {
		"custom-resource-state-config", "custom-resource-state-config-file", "custom-resource-state-only", "metric-labels-allowlist",
		"metric-allowlist", "metric-annotations-allowlist", "resources",
	},
	"docker": {"build-arg", "platform"},
	"helm": {
		"create-namespace", "force-conflicts", "install", "logs", "repo", "reset-then-reuse-values", "reuse-values", "set", "set-string",
		"show-only", "take-ownership", "values", "wait",
	},
	"oauth2-proxy": {
		"api-route", "client-id", "client-secret-file", "cookie-refresh", "cookie-secret-file", "email-domain", "http-address",
		"oidc-issuer-url", "pass-authorization-header", "provider", "redirect-url", "skip-provider-button", "upstream",
	},
	"prometheus-adapter":       {"prometheus-url"},
	"the Kubernetes Dashboard": {"metrics-provider", "metrics-scraper-service-name", "sidecar-host"},
	"the VPA recommender": {
		"container-name-label", "container-pod-name-label", "history-length", "metric-for-pod-labels", "pod-label-prefix", "pod-name-label",
		"pod-namespace-label", "prometheus-address", "prometheus-cadvisor-job-name",
	},
}

// A namedFlag is a flag in a text, and where that is.
type namedFlag struct{ name, at string }

// Whoever is told to use a flag has to find it: each that a message, a document or a
// manifest names is defined by one of our programs, or known to be another's.
func TestNamedFlagsExist(t *testing.T) {
	defined := map[string]bool{"help": true}
	for program, flags := range othersFlags {
		for _, name := range flags {
			if defined[name] {
				t.Errorf("--%s of %s is listed twice", name, program)
			}
			defined[name] = true
		}
	}
	var named []namedFlag
	for _, folder := range []string{"agent", "aggregator", "pkg", "e2e"} {
		walk(t, folder, ".go", func(path string) {
			if strings.HasSuffix(path, "_test.go") {
				return
			}
			for _, name := range definitions(t, path, func(text string, line int) {
				if folder != "e2e" {
					named = append(named, flagsIn(text, path, line)...)
				}
			}) {
				defined[name] = true
			}
		})
	}
	inProducts := len(named)
	for _, folder := range []string{"README.md", "docs", "manifests"} {
		for _, ext := range []string{".md", ".yaml"} {
			walk(t, folder, ext, func(path string) {
				text, err := os.ReadFile(path)
				if err != nil {
					t.Fatal(err)
				}
				named = append(named, flagsIn(string(text), path, 1)...)
			})
		}
	}
	if inProducts < 100 || len(named)-inProducts < 50 {
		t.Errorf("only %d flags found in messages and %d in documents", inProducts, len(named)-inProducts)
	}
	for _, f := range named {
		if !defined[f.name] {
			t.Errorf("%s: no program has a flag --%s", f.at, f.name)
		}
	}
}

// walk calls use for each file with that ending at or below a path of the repository.
func walk(t *testing.T, root, ext string, use func(path string)) {
	t.Helper()
	err := filepath.WalkDir(filepath.Join("..", "..", root), func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() && filepath.Ext(path) == ext {
			use(path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

// definitions returns the flags that a Go file defines, in calls of a flag set, which
// is called fs or is the Flags() of a command, and calls text for each of its other strings.
func definitions(t *testing.T, path string, text func(text string, line int)) (names []string) {
	t.Helper()
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, path, nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.CallExpr:
			if name, ok := definition(n); ok {
				names = append(names, name)
			}
		case *ast.BasicLit:
			if s, err := strconv.Unquote(n.Value); err == nil && n.Kind == token.STRING {
				text(s, files.Position(n.Pos()).Line)
			}
		}
		return true
	})
	return names
}

// definition returns the name of the flag that a call defines: the first string of
// fs.StringVar(&c.Name, "name", …) or fs.Bool("name", …).
func definition(call *ast.CallExpr) (name string, ok bool) {
	method, ok := call.Fun.(*ast.SelectorExpr)
	if !ok || len(call.Args) < 3 {
		return "", false
	}
	args := call.Args
	if set := types.ExprString(method.X); set == "timetext" && method.Sel.Name == "DurationVar" {
		args = args[1:] // the flag set
	} else if set != "fs" && !strings.HasSuffix(set, ".Flags()") {
		return "", false
	}
	for _, arg := range args[:2] {
		if lit, ok := arg.(*ast.BasicLit); ok && lit.Kind == token.STRING {
			name, err := strconv.Unquote(lit.Value)
			return name, err == nil
		}
	}
	return "", false
}

var flagPattern = regexp.MustCompile(`(?:^|[^\w-])--([a-z][a-z0-9]*(?:-[a-z0-9]+)*)`)

func flagsIn(text, path string, line int) (found []namedFlag) {
	for i, l := range strings.Split(text, "\n") {
		for _, m := range flagPattern.FindAllStringSubmatch(l, -1) {
			found = append(found, namedFlag{m[1], path + ":" + strconv.Itoa(line+i)})
		}
	}
	return found
}
