package roster

import (
	"bytes"
	"context"
	"log/slog"
	"net"
	"net/netip"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// memberlistLog forwards memberlist's log lines. It is rate-limited, because any packet
// can cause a line. Routine lines, and those that the delegate logs better, get debug
// level.
type memberlistLog struct {
	log     *slog.Logger
	limiter *obs.LogLimiter
	// refused, if not nil, is called for each packet or stream with a wrong label or key.
	refused func(reason string)
	// mistaken, if not nil, is called with the address of each member that pings this
	// process's predecessor.
	mistaken func(from netip.Addr)
	// accused, if not nil, is called when this process refutes a claim about itself, such as its death.
	accused func()
}

// refuting is the prefix of memberlist's lines about a false claim about this process.
const refuting = "Refuting"

// unexpected is the prefix of memberlist's line about a ping with a valid key but for
// another name. Names include the start time (see [life]), so the sender's roster still
// has the process that ran here before a restart.
const unexpected = "Got ping for unexpected"

// sender parses the address at the end of a memberlist line.
func sender(text string) (netip.Addr, bool) {
	_, from, _ := strings.Cut(text, " from=")
	addr, err := netip.ParseAddrPort(from)
	return addr.Addr().Unmap(), err == nil
}

// rejectReason returns why memberlist rejected a packet or stream before calling a
// delegate, or "" for other lines. memberlist reports this only in its log.
func rejectReason(text string) string {
	switch {
	case strings.Contains(text, "label header"), strings.Contains(text, "unacceptable label"), strings.Contains(text, "cannot decode label"):
		return wrongLabel
	case strings.Contains(text, "decrypt"), strings.Contains(text, "Decrypt"), strings.Contains(text, "is not encrypted"):
		return noKey
	}
	return ""
}

// routine lists the prefixes of lines that are harmless or are logged elsewhere.
var routine = [...]string{
	"ignoring alive message", // NotifyAlive
	"Conflicting address",    // NotifyConflict
	refuting,                 // normal after a restart
	unexpected,               // normal after a restart at the same address
}

func (l *memberlistLog) Write(line []byte) (int, error) {
	level, text := parseLine(string(bytes.TrimSpace(line)))
	if reason := rejectReason(text); reason != "" && l.refused != nil {
		l.refused(reason)
	}
	if strings.HasPrefix(text, unexpected) && l.mistaken != nil {
		if from, ok := sender(text); ok {
			l.mistaken(from)
		}
	}
	if strings.HasPrefix(text, refuting) && l.accused != nil {
		l.accused()
	}
	for _, start := range routine {
		if strings.HasPrefix(text, start) {
			level = slog.LevelDebug
		}
	}
	// Pending operations are expected to fail when the transport is closed.
	if strings.HasSuffix(text, net.ErrClosed.Error()) {
		level = slog.LevelDebug
	}
	if !l.log.Enabled(context.Background(), level) {
		return len(line), nil
	}
	if level == slog.LevelDebug {
		l.log.Debug("memberlist", "line", text)
		return len(line), nil
	}
	if skipped, ok := l.limiter.Allow(level.String()); ok {
		l.log.Log(context.Background(), level, "memberlist", "line", text, "not_logged_before", skipped)
	}
	return len(line), nil
}

// levels maps the prefixes of memberlist's lines to their levels.
var levels = map[string]slog.Level{
	"[DEBUG": slog.LevelDebug, "[INFO": slog.LevelInfo, "[WARN": slog.LevelWarn, "[ERR": slog.LevelError, "[ERROR": slog.LevelError,
}

// parseLine splits "[WARN] memberlist: text".
func parseLine(line string) (slog.Level, string) {
	prefix, text, _ := strings.Cut(line, "] ")
	level, ok := levels[prefix]
	if !ok {
		return slog.LevelInfo, line
	}
	return level, strings.TrimPrefix(text, "memberlist: ")
}
