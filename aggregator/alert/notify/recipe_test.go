package notify

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// payloadSince is the first minor version of Alertmanager whose webhook has the option payload.
const payloadSince = 32

// TestRecipeOfManual_Slow runs the manual's configuration in a real Alertmanager, with stand-ins for the services.
func TestRecipeOfManual_Slow(t *testing.T) {
	testenv.Slow(t, "runs Alertmanager")
	program, err := exec.LookPath(cmp.Or(os.Getenv("ROLLCALL_ALERTMANAGER"), "prometheus-alertmanager"))
	if err != nil {
		testenv.Missing(t, err)
	}
	messages := make(chan string, 100)
	services := httptest.NewServer(chatServices(t, messages))
	t.Cleanup(services.Close)
	config := recipe(t, services.URL)
	alerts := map[string]alert.Alert{
		"nowhere": routed("", "none"), "telegram": routed("shop", "critical"), "google-chat": routed("shop", "warning"), "discord": routed("bank", "warning"),
	}
	described := alerts["telegram"]
	described.Annotations = labels.NewBuilder(described.Annotations).Set("description", "The pod cart has crashed.").Labels()
	alerts["telegram"] = described
	if minorVersion(t, program) < payloadSince {
		t.Log("this Alertmanager is too old for Google Chat")
		config, _, _ = strings.Cut(config, "  webhook_configs:")
		delete(alerts, "google-chat")
	}
	n, err := New(alert.Config{Alertmanagers: []string{runAlertmanager(t, program, config)}}, nil, nil, discard(), prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	start(t, n.Run)

	for _, status := range []string{"firing", "resolved"} {
		var sent []alert.Alert
		var want []string
		for service, a := range alerts {
			if status == "resolved" {
				a = resolved(a)
			}
			sent = append(sent, a)
			if service != "nowhere" {
				text := cmp.Or(a.Annotations.Get("description"), a.Annotations.Get("summary"))
				want = append(want, fmt.Sprintf("%s: * Crash is %s: %s\n", service, status, text))
			}
		}
		n.Notify(sent)
		for len(want) > 0 {
			select {
			case got := <-messages:
				i := slices.Index(want, got)
				if i < 0 {
					t.Fatalf("got %q, want one of %q", got, want)
				}
				want = slices.Delete(want, i, i+1)
			case <-time.After(2 * time.Minute):
				t.Fatalf("the messages %q are missing: %+v", want, n.Destinations())
			}
		}
	}
}

// routed returns an alert whose summary has the special characters of YAML, JSON and HTML.
func routed(namespace, severity string) alert.Alert {
	a := firing(namespace, severity)
	a.Labels = labels.NewBuilder(a.Labels).Set("namespace", namespace).Set("severity", severity).Labels()
	a.Annotations = labels.FromStrings("summary", severity+`: "a" < b_c & [d] \ 🔥`)
	return a
}

// recipe returns the manual's configuration, with all services at one URL and with short waits.
func recipe(t *testing.T, services string) string {
	manual, err := os.ReadFile("../../../docs/alertmanager.md")
	if err != nil {
		t.Fatal(err)
	}
	_, block, found := strings.Cut(string(manual), "```yaml\nroute:\n")
	if !found {
		t.Fatal("the manual has no configuration of Alertmanager")
	}
	block, _, _ = strings.Cut(block, "```")
	block = regexp.MustCompile(`https?://[^/]+`).ReplaceAllString(block, services)
	return fmt.Sprintf("global: {telegram_api_url: %q}\nroute:\n  group_wait: 1s\n  group_interval: 1s\n%s", services, block)
}

func minorVersion(t *testing.T, program string) int {
	out, err := exec.CommandContext(t.Context(), program, "--version").CombinedOutput()
	match := regexp.MustCompile(`version 0\.(\d+)`).FindSubmatch(out)
	if match == nil {
		t.Fatalf("the version is unknown: %s, %v", out, err)
	}
	minor, _ := strconv.Atoi(string(match[1]))
	return minor
}

func freeAddress(t *testing.T) string {
	free, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer free.Close()
	return free.Addr().String()
}

// runAlertmanager runs an Alertmanager until the test ends, and returns its URL. Without flags, it joins no cluster.
func runAlertmanager(t *testing.T, program, config string, flags ...string) string {
	address := freeAddress(t)
	dir := t.TempDir()
	write(t, filepath.Join(dir, "alertmanager.yml"), config)
	cmd := exec.CommandContext(t.Context(), program, "--config.file="+filepath.Join(dir, "alertmanager.yml"), "--storage.path="+dir,
		"--cluster.listen-address=", "--web.listen-address="+address)
	if len(flags) > 0 {
		cmd.Args = append(slices.DeleteFunc(cmd.Args, func(arg string) bool { return arg == "--cluster.listen-address=" }), flags...)
	}
	cmd.Stderr = t.Output()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() })
	return "http://" + address
}

// chatServices accepts the requests that the three services document, and reports each as "service: text".
func chatServices(t *testing.T, messages chan<- string) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /api/webhooks/ID/TOKEN", func(w http.ResponseWriter, r *http.Request) {
		var body struct {
			Embeds []struct{ Title, Description string }
		}
		err := json.NewDecoder(r.Body).Decode(&body)
		if err != nil || len(body.Embeds) != 1 {
			t.Errorf("Discord got %+v, %v", body, err)
			return
		}
		messages <- "discord: " + body.Embeds[0].Description
		w.WriteHeader(http.StatusNoContent)
	})
	mux.HandleFunc("POST /botTOKEN/sendMessage", func(w http.ResponseWriter, r *http.Request) {
		var body map[string]string
		err := json.NewDecoder(r.Body).Decode(&body)
		if err != nil || body["chat_id"] != "-1001234567890" || body["parse_mode"] != "" {
			t.Errorf("Telegram got %v, %v", body, err)
		}
		messages <- "telegram: " + body["text"]
		fmt.Fprint(w, `{"ok": true, "result": {"message_id": 1, "chat": {"id": -1001234567890}}}`)
	})
	mux.HandleFunc("POST /v1/spaces/SPACE/messages", func(_ http.ResponseWriter, r *http.Request) {
		var body map[string]string // Google Chat rejects unknown fields.
		err := json.NewDecoder(r.Body).Decode(&body)
		if err != nil || len(body) != 1 || r.URL.RawQuery != "key=KEY&token=TOKEN" {
			t.Errorf("Google Chat got %v at %s, %v", body, r.URL, err)
		}
		messages <- "google-chat: " + body["text"]
	})
	return mux
}
