package obs

import (
	"fmt"
	"io"
	"log/slog"
)

// NewLogger returns a logger that writes one line per record to w. The level is
// debug, info, warn or error, and the format is text or json. For any other
// value, the error names the flag (--log-level or --log-format) and its valid
// values.
func NewLogger(w io.Writer, level, format string) (*slog.Logger, error) {
	// slog.Level.UnmarshalText would also accept "INFO+2" and any letter case.
	// The flag should accept only the values that --help lists.
	levels := map[string]slog.Level{"debug": slog.LevelDebug, "info": slog.LevelInfo, "warn": slog.LevelWarn, "error": slog.LevelError}
	least, ok := levels[level]
	if !ok {
		return nil, fmt.Errorf("--log-level is %q, want debug, info, warn or error", level)
	}
	opts := &slog.HandlerOptions{Level: least}
	switch format {
	case "text":
		return slog.New(slog.NewTextHandler(w, opts)), nil
	case "json":
		return slog.New(slog.NewJSONHandler(w, opts)), nil
	default:
		return nil, fmt.Errorf("--log-format is %q, want text or json", format)
	}
}
