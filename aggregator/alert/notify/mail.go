package notify

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"mime"
	"mime/quotedprintable"
	"net"
	"net/mail"
	"net/smtp"
	"net/textproto"
	"net/url"
	"slices"
	"strings"
	"time"
)

// errSomeRecipients means that the server has accepted a message, but not for all recipients.
var errSomeRecipients = errors.New("the receiver rejected the message for some recipients")

// A deferral means that some recipients have a message, and that the server has refused others temporarily.
type deferral struct {
	error
	// reached has the positions of the recipients that got the message in this attempt.
	reached []int
}

const (
	// dialogueTimeout bounds the commands before a message. Servers delay their greeting to detect spammers.
	dialogueTimeout = time.Minute
	// confirmTimeout bounds the wait for the server's reply to a message, as RFC 5321 asks in section 4.5.3.2.6. A
	// sender that gives up earlier delivers the message again.
	confirmTimeout = 10 * time.Minute
)

// A mailbox is an SMTP server with a sender and recipients.
type mailbox struct {
	host, port     string
	user, password string
	// implicitTLS starts with TLS. Otherwise, startTLS switches to it if the server offers that.
	implicitTLS, startTLS bool
	from                  *mail.Address
	to                    []*mail.Address
	// roots is nil for the CAs of the system.
	roots *x509.CertPool
}

func parseMailbox(u *url.URL) (*mailbox, error) {
	// A plus sign is part of an address, and not a space.
	query, err := url.ParseQuery(strings.ReplaceAll(u.RawQuery, "+", "%2B"))
	if err != nil {
		return nil, errors.New("the parameters are malformed; use ?from=ADDRESS&to=ADDRESS,ADDRESS")
	}
	for name := range query {
		if !slices.Contains([]string{"from", "to", "starttls"}, name) {
			return nil, errors.New("unknown parameter; e-mail has from, to and starttls")
		}
	}
	b := &mailbox{host: u.Hostname(), port: u.Port(), user: u.User.Username(), startTLS: query.Get("starttls") != "false"}
	b.password, _ = u.User.Password()
	b.implicitTLS = u.Scheme == "smtps" || b.port == "465"
	switch {
	case b.port != "":
	case b.implicitTLS:
		b.port = "465"
	case b.user != "":
		b.port = "587"
	default:
		b.port = "25"
	}
	if b.from, err = mail.ParseAddress(query.Get("from")); err != nil {
		return nil, errors.New("the parameter from is missing or not an e-mail address")
	}
	if b.to, err = mail.ParseAddressList(strings.Join(query["to"], ",")); err != nil || len(b.to) == 0 {
		return nil, errors.New("the parameter to is missing or not a list of e-mail addresses")
	}
	return b, nil
}

func (b *mailbox) send(ctx context.Context, dial dialFunc, receiver string, m *message) error {
	raw, err := dial.within(sendTimeout)(ctx, "tcp", net.JoinHostPort(b.host, b.port))
	if err != nil {
		return withoutAddress(err)
	}
	defer raw.Close()
	defer context.AfterFunc(ctx, func() { _ = raw.Close() })()
	_ = raw.SetDeadline(time.Now().Add(dialogueTimeout)) // It fails only on a closed connection.

	conn, tlsConfig := raw, &tls.Config{ServerName: b.host, RootCAs: b.roots}
	if b.implicitTLS {
		conn = tls.Client(raw, tlsConfig)
	}
	client, err := smtp.NewClient(conn, b.host)
	if err != nil {
		return smtpError("connect", err)
	}
	_, domain, _ := strings.Cut(b.from.Address, "@")
	if err := client.Hello(domain); err != nil {
		return smtpError("greet the server", err)
	}
	if offered, _ := client.Extension("STARTTLS"); offered && b.startTLS && !b.implicitTLS {
		if err := client.StartTLS(tlsConfig); err != nil {
			return smtpError("start TLS", err)
		}
	}
	if b.user != "" {
		if _, encrypted := client.TLSConnectionState(); !encrypted {
			return errors.New("the connection has no TLS, so the password is not sent")
		}
		auth := smtp.PlainAuth("", b.user, b.password, b.host)
		if _, mechanisms := client.Extension("AUTH"); !slices.Contains(strings.Fields(mechanisms), "PLAIN") {
			auth = &loginAuth{responses: []string{b.user, b.password}}
		}
		if err := client.Auth(auth); err != nil {
			return smtpError("log in", err)
		}
	}
	if err := client.Mail(b.from.Address); err != nil {
		return smtpError("set the sender", err)
	}
	added, refused := b.addRecipients(client, receiver, m)
	if len(added) == 0 {
		return refused
	}
	w, err := client.Data()
	if err == nil {
		_, err = io.WriteString(w, b.compose(m, domain))
	}
	if err != nil {
		return smtpError("send the message", err)
	}
	_ = raw.SetDeadline(time.Now().Add(confirmTimeout))
	if err := w.Close(); err != nil {
		return contentError(err)
	}
	_ = raw.SetDeadline(time.Now().Add(sendTimeout))
	_ = client.Quit() // the server has accepted the message
	return refused
}

// addRecipients adds the recipients that lack m, and returns their positions. A closed mailbox must not keep the
// message from the others, so the caller sends it to those despite an error.
func (b *mailbox) addRecipients(client *smtp.Client, receiver string, m *message) ([]int, error) {
	var (
		added                []int
		temporary, permanent []error
	)
	for i, to := range b.to {
		if m.hasReached(receiver, i) {
			continue
		}
		step := fmt.Sprintf("add recipient %d", i+1)
		switch err := client.Rcpt(to.Address); {
		case err == nil:
			added = append(added, i)
		case isPermanent(err):
			permanent = append(permanent, smtpError(step, err))
		default:
			temporary = append(temporary, smtpError(step, err))
		}
	}
	switch refused := slices.Concat(temporary, permanent); {
	case len(refused) == len(b.to):
		return nil, refused[0]
	case len(temporary) > 0:
		return added, deferral{temporary[0], added}
	case len(permanent) > 0:
		return added, fmt.Errorf("%w: %w", errSomeRecipients, permanent[0])
	}
	return added, nil
}

func isPermanent(err error) bool {
	reply, ok := errors.AsType[*textproto.Error](err)
	return ok && reply.Code/100 == 5
}

// contentError classifies a failure after the server has got the content of a message.
func contentError(err error) error {
	described := smtpError("send the message", err)
	if isPermanent(err) {
		return fmt.Errorf("%w: %w", errRejected, described)
	}
	return refusal{error: described}
}

// compose returns m as a plain-text e-mail.
func (b *mailbox) compose(m *message, domain string) string {
	var to []string
	for _, address := range b.to {
		to = append(to, address.String())
	}
	var s strings.Builder
	for _, header := range [][2]string{
		{"From", b.from.String()},
		{"To", strings.Join(to, ",\r\n ")},
		// Folding keeps a subject of many encoded words within the limit of a line.
		{"Subject", strings.ReplaceAll(mime.QEncoding.Encode("utf-8", m.title()), "?= =?", "?=\r\n =?")},
		{"Date", time.Now().Format(time.RFC1123Z)},
		// Mail systems drop a repeated message by its ID.
		{"Message-ID", "<" + cmp.Or(m.ID, rand.Text()) + "@" + domain + ">"},
		{"Auto-Submitted", "auto-generated"},
		{"MIME-Version", "1.0"},
		{"Content-Type", "text/plain; charset=utf-8"},
		{"Content-Transfer-Encoding", "quoted-printable"},
	} {
		s.WriteString(header[0] + ": " + header[1] + "\r\n")
	}
	s.WriteString("\r\n")
	body := quotedprintable.NewWriter(&s)
	_, _ = io.WriteString(body, m.text()+"\n") // a Builder does not fail
	_ = body.Close()
	return s.String()
}

// smtpError omits the server's text, which may repeat the user's name.
func smtpError(step string, err error) error {
	if reply, ok := errors.AsType[*textproto.Error](err); ok {
		return fmt.Errorf("%s: SMTP status %d", step, reply.Code)
	}
	return fmt.Errorf("%s: %w", step, withoutAddress(err))
}

// loginAuth is the mechanism LOGIN, for servers such as Exchange that do not offer PLAIN.
type loginAuth struct{ responses []string }

func (*loginAuth) Start(*smtp.ServerInfo) (string, []byte, error) { return "LOGIN", nil, nil }

func (a *loginAuth) Next(_ []byte, more bool) ([]byte, error) {
	if !more {
		return nil, nil
	}
	if len(a.responses) == 0 {
		return nil, errors.New("unexpected challenge")
	}
	response := a.responses[0]
	a.responses = a.responses[1:]
	return []byte(response), nil
}
