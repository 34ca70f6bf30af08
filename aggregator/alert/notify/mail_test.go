package notify

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"io"
	"mime"
	"mime/quotedprintable"
	"net"
	"net/http/httptest"
	"net/mail"
	"net/textproto"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// smtpServer returns a server that refuses the recipient gone@example.com, and passes each
// message to confirm. With a mechanism, it offers TLS and requires the user me with the password secret.
// It defers grey@example.com for its first 10 minutes, and full@example.com always.
func smtpServer(confirm func(message string) (reply string), mechanism string, config *tls.Config) dialFunc {
	started := time.Now()
	encode := func(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) }
	return func(_ context.Context, _, address string) (net.Conn, error) {
		client, server := net.Pipe()
		go func() {
			defer server.Close()
			c := textproto.NewConn(server)
			if strings.HasSuffix(address, ":465") {
				c = textproto.NewConn(tls.Server(server, config))
			}
			allowed := mechanism == ""
			for reply := "220 ready"; c.PrintfLine("%s", reply) == nil; {
				line, err := c.ReadLine()
				if err != nil {
					return
				}
				switch reply = "250 ok"; {
				case strings.HasPrefix(line, "EHLO") && mechanism != "":
					reply = "250-hello\r\n250-STARTTLS\r\n250 AUTH " + mechanism
				case line == "STARTTLS":
					_ = c.PrintfLine("220 go on")
					c = textproto.NewConn(tls.Server(server, config))
					_, _ = c.ReadLine()
					reply = "250-hello\r\n250 AUTH " + mechanism
				case mechanism == "LOGIN" && (line == "AUTH LOGIN" || line == encode("me")):
					reply = "334 " + encode("next")
				case mechanism == "PLAIN" && line == "AUTH PLAIN "+encode("\x00me\x00secret"), line == encode("secret"):
					reply, allowed = "235 ok", true
				case !allowed:
					reply = "535 no"
				case strings.Contains(line, "gone@"):
					reply = "550 gone@example.com is unknown"
				case strings.Contains(line, "grey@") && time.Since(started) < 10*time.Minute:
					reply = "451 try later"
				case strings.Contains(line, "full@"):
					reply = "452 the mailbox is full"
				case line == "QUIT":
					reply = "221 bye"
				case line == "DATA":
					_ = c.PrintfLine("354 go on")
					data, _ := c.ReadDotBytes()
					reply = confirm(string(data))
				}
			}
		}()
		return client, nil
	}
}

func TestMail(t *testing.T) {
	certified := httptest.NewTLSServer(nil) // for example.com
	certified.Close()
	roots := x509.NewCertPool()
	roots.AddCert(certified.Certificate())
	config := &tls.Config{Certificates: certified.TLS.Certificates, SessionTicketsDisabled: true}
	for _, c := range []struct {
		name, user, port, mechanism, to, err string
		sent                                 bool
	}{
		{name: "two recipients", to: "a+b@example.com,c@example.com", sent: true},
		{name: "one is refused", to: "gone@example.com,a+b@example.com", sent: true, err: "recipient 1: SMTP status 550"},
		{name: "all are refused", to: "gone@example.com", err: "SMTP status 550"},
		{name: "STARTTLS", user: "me:secret@", mechanism: "PLAIN", to: "a+b@example.com", sent: true},
		{name: "TLS and LOGIN", user: "me:secret@", port: ":465", mechanism: "LOGIN", to: "a+b@example.com", sent: true},
		{name: "a wrong password", user: "me:wrong@", mechanism: "PLAIN", to: "a+b@example.com", err: "log in: SMTP status 535"},
		{name: "a password without TLS", user: "me:secret@", to: "c@example.com", err: "no TLS"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r, err := parseReceiver("smtp://" + c.user + "example.com" + c.port + "?from=rollcall@example.com&to=" + c.to)
			if err != nil {
				t.Fatal(err)
			}
			messages, m := make(chan string, 1), messageWithMarkup()
			r.mailbox.roots = roots
			confirm := func(message string) string {
				messages <- message
				return "250 ok"
			}
			err = r.send(t.Context(), smtpServer(confirm, c.mechanism, config), m)
			if (err == nil) != (c.err == "") || err != nil && !strings.Contains(err.Error(), c.err) || c.sent != (len(messages) == 1) {
				t.Fatalf("%d messages, %v", len(messages), err)
			}
			if !c.sent {
				return
			}
			got, err := mail.ReadMessage(strings.NewReader(<-messages))
			if err != nil {
				t.Fatal(err)
			}
			subject, _ := new(mime.WordDecoder).DecodeHeader(got.Header.Get("Subject"))
			body, _ := io.ReadAll(quotedprintable.NewReader(got.Body))
			if subject != m.title() || got.Header.Get("Bcc") != "" || !strings.Contains(got.Header.Get("To"), "a+b@") || string(body) != m.text()+"\n" {
				t.Errorf("%v\n%s", got.Header, body)
			}
		})
	}
}

func TestMailServerHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := &mock{hanging: map[string]bool{"mail.localhost:25": true}}
		err := testReceivers(t.Context(), receiversFile(t, "smtp://mail.localhost?from=a@example.com&to=b@example.com"), nil, server.dial, io.Discard)
		if err == nil || !strings.Contains(err.Error(), "did not respond") {
			t.Error(err)
		}
	})
}

func TestDeferredRecipientGetsTheMessageLater(t *testing.T) {
	inCluster(t, mailURL+",grey@example.com", func(c *cluster) {
		var received atomic.Int64
		c.mail = smtpServer(func(string) string {
			received.Add(1)
			return "250 ok"
		}, "", nil)
		expect := func(what string) {
			c.t.Helper()
			if n := received.Swap(0); n != 1 {
				c.t.Errorf("got %d e-mails, want only %s", n, what)
			}
		}
		a, b := firing("shop", "a"), firing("shop", "b")
		c.evaluate(3, a)
		c.restart(0, 1)
		c.evaluate(3, a)
		expect("the first message for the first recipient")
		c.evaluate(2, a, b)
		expect("the second message for the first recipient")
		c.evaluate(20, a, b)
		expect("the second message for the deferred recipient")
		c.expectFailing(false)
	})
}
