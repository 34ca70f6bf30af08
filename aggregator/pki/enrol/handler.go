package enrol

import (
	"cmp"
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/pkg/member/enrol"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

const (
	// inFlight limits concurrent TokenReviews. Each takes the API server a few milliseconds,
	// so 5000 agents that start together should enrol within seconds (an estimate).
	inFlight = 32
	// perAddress limits concurrent TokenReviews for one remote address. An agent needs one,
	// and some networks put all pods of a node behind the node's address.
	perAddress = 2
	// timeout bounds one request; the agent waits for 10 s.
	timeout = 8 * time.Second
	// readTimeout bounds reading the request body. An agent is never that slow.
	readTimeout = 3 * time.Second
	// maxError limits an error that is logged and returned, in bytes. Unauthenticated
	// clients control parts of its text.
	maxError = 300
	// logEvery and logBurst limit how often refusals with the same reason are logged.
	logEvery = time.Minute
	logBurst = 5
)

// A Reviewer validates a token with the API server. [*Tokens] implements it. It must be safe
// for concurrent use, and its errors must be of type [*Refusal].
type Reviewer interface {
	Review(ctx context.Context, token string) (Claims, error)
}

// An Authority signs certificates. *authority.Keeper implements it. Issue fails if there is
// no CA yet.
type Authority interface {
	Issue(peer identity.Peer, key crypto.PublicKey, lifetime time.Duration) (*x509.Certificate, error)
}

// An Agents function returns the address of a node's agent, or an invalid address if there
// is none.
type Agents func(ctx context.Context, node string) netip.AddrPort

// Claims name the node and the pod that a token is bound to, according to the API server.
type Claims struct {
	Node, Pod string
}

// Handler returns the handler for [enrol.Path]. Its server must use
// [identity.Source.EnrolmentConfig]. Handler registers its metrics with reg.
func Handler(tokens Reviewer, ca Authority, agents Agents, log *slog.Logger, reg prometheus.Registerer) http.Handler {
	h := &handler{
		tokens: tokens, ca: ca, agents: agents, log: log, logLimit: obs.NewLogLimiter(logBurst, logEvery),
		semaphore: make(chan struct{}, inFlight), busy: map[string]int{},
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "rollcall_enrolments_total",
			Help: "Certificate requests from agents, by result.",
		}, []string{"result"}),
	}
	h.requests.WithLabelValues(ok)
	for reason := range statuses() {
		h.requests.WithLabelValues(string(reason))
	}
	reg.MustRegister(h.requests)
	mux := http.NewServeMux()
	mux.HandleFunc("POST "+enrol.Path, h.serve)
	return mux
}

// ok is the result of requests that got a certificate.
const ok = "ok"

type handler struct {
	tokens   Reviewer
	ca       Authority
	agents   Agents
	log      *slog.Logger
	logLimit *obs.LogLimiter
	requests *prometheus.CounterVec

	semaphore chan struct{}
	mu        sync.Mutex
	busy      map[string]int // requests under review, by remote address
}

func (h *handler) serve(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), timeout)
	defer cancel()
	claims, cert, err := h.enrol(ctx, w, r)
	w.Header().Set("Content-Type", "application/json")
	if err == nil {
		h.requests.WithLabelValues(ok).Inc()
		h.log.Info("agent enrolled", "node", claims.Node, "pod", claims.Pod, "remote", r.RemoteAddr, "not_after", cert.NotAfter)
		_ = json.NewEncoder(w).Encode(enrol.Response{Certificate: cert.Raw, Agent: h.agents(ctx, claims.Node)}) // the agent may be gone
		return
	}
	refusal, known := errors.AsType[*Refusal](err)
	if !known {
		refusal = &Refusal{Unavailable, err}
	}
	h.requests.WithLabelValues(string(refusal.Reason)).Inc()
	message := refusal.Err.Error()
	message = strings.ToValidUTF8(message[:min(len(message), maxError)], "")
	if skipped, ok := h.logLimit.Allow(string(refusal.Reason)); ok {
		h.log.Warn("enrolment refused", "reason", refusal.Reason, "remote", r.RemoteAddr, "node", claims.Node, "pod", claims.Pod, "err", message, "not_logged_before", skipped)
	}
	w.WriteHeader(statuses()[refusal.Reason])
	_ = json.NewEncoder(w).Encode(enrol.Error{Reason: string(refusal.Reason), Message: message})
}

// enrol validates a request and issues the certificate. The checks that need no API server
// come first.
func (h *handler) enrol(ctx context.Context, w http.ResponseWriter, r *http.Request) (Claims, *x509.Certificate, error) {
	// The server sets no deadline for bodies. SetReadDeadline cannot fail on the server's
	// own connections.
	_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(readTimeout))
	var req enrol.Request
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, enrol.MaxBody))
	if err := cmp.Or(err, json.Unmarshal(body, &req)); err != nil {
		return Claims{}, nil, &Refusal{Malformed, fmt.Errorf("read the request: %w", err)}
	}
	peer, csr, err := readCSR(req.CSR)
	if err != nil {
		return Claims{}, nil, err
	}
	if err := checkProof(csr, r.TLS, req); err != nil {
		return Claims{}, nil, err
	}
	claims, err := h.review(ctx, r.RemoteAddr, req.Token)
	if err != nil {
		return claims, nil, err
	}
	verified := identity.Peer{Role: identity.Agent, Name: claims.Node}
	if peer != verified {
		return claims, nil, &Refusal{WrongNode, fmt.Errorf("the request is for %s, the token is bound to node %s (pod %s)", peer, claims.Node, claims.Pod)}
	}
	cert, err := h.ca.Issue(verified, csr.PublicKey, enrol.Lifetime)
	return claims, cert, err
}

// review validates the token, within the limits inFlight and perAddress.
func (h *handler) review(ctx context.Context, remote, token string) (Claims, error) {
	address, _, err := net.SplitHostPort(remote)
	if err != nil {
		address = remote
	}
	h.mu.Lock()
	full := h.busy[address] >= perAddress
	if !full {
		h.busy[address]++
	}
	h.mu.Unlock()
	if full {
		return Claims{}, &Refusal{Busy, fmt.Errorf("%d requests from this address are under review already", perAddress)}
	}
	defer func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.busy[address]--
		if h.busy[address] == 0 {
			delete(h.busy, address)
		}
	}()
	select {
	case h.semaphore <- struct{}{}:
		defer func() { <-h.semaphore }()
	case <-ctx.Done():
		return Claims{}, &Refusal{Busy, fmt.Errorf("more than %d agents enrol at a time", inFlight)}
	}
	return h.tokens.Review(ctx, token)
}

// readCSR parses a certificate request and returns the peer that it names. The request must
// name one agent and nothing else.
func readCSR(der []byte) (identity.Peer, *x509.CertificateRequest, error) {
	csr, err := x509.ParseCertificateRequest(der)
	if err != nil {
		return identity.Peer{}, nil, &Refusal{Malformed, fmt.Errorf("read the certificate request: %w", err)}
	}
	// Check this before the signature, which takes seconds to verify for a long RSA key.
	if key, ok := csr.PublicKey.(*ecdsa.PublicKey); !ok || key.Curve != elliptic.P256() {
		return identity.Peer{}, nil, &Refusal{Malformed, errors.New("the key is not ECDSA on P-256")}
	}
	if err := csr.CheckSignature(); err != nil {
		return identity.Peer{}, nil, &Refusal{WrongProof, fmt.Errorf("certificate request: %w", err)}
	}
	if len(csr.URIs) != 1 || len(csr.DNSNames)+len(csr.IPAddresses)+len(csr.EmailAddresses) > 0 || len(csr.Subject.Names) > 0 || len(csr.Extensions) > 1 {
		return identity.Peer{}, nil, &Refusal{WrongNames, errors.New("a certificate request may hold one URI, rollcall://agent/NODE, and no other name or extension")}
	}
	peer, err := identity.PeerOf(&x509.Certificate{URIs: csr.URIs})
	if err != nil {
		return identity.Peer{}, nil, &Refusal{WrongNames, err}
	}
	if peer.Role != identity.Agent {
		return identity.Peer{}, nil, &Refusal{WrongNames, fmt.Errorf("the request is for %s, only agents enrol", peer)}
	}
	return peer, csr, nil
}

func checkProof(csr *x509.CertificateRequest, state *tls.ConnectionState, req enrol.Request) error {
	if state == nil {
		return &Refusal{WrongProof, errors.New("not over TLS")}
	}
	if err := enrol.CheckProof(csr.PublicKey, state, req.Token, req.Proof); err != nil {
		return &Refusal{WrongProof, err}
	}
	return nil
}
