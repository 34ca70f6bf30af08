package main

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"runtime"
	"time"

	"github.com/spf13/pflag"
)

// leak exceeds its container's memory limit once. After the restart it only waits.
func leak() command {
	flags := pflag.NewFlagSet("leak", pflag.ContinueOnError)
	marker := flags.String("marker", "", "file on a volume; if it exists, the leak is over")
	after := flags.Duration("after", 30*time.Second, "time before the leak")
	memory := flags.Int64("memory", 128<<20, "bytes to allocate")
	return command{flags, func(ctx context.Context) error {
		if _, err := os.Stat(*marker); errors.Is(err, fs.ErrNotExist) {
			select {
			case <-ctx.Done():
				return nil
			case <-time.After(*after):
			}
			if err := os.WriteFile(*marker, nil, 0o600); err != nil {
				return err
			}
			defer runtime.KeepAlive(hold(*memory))
		}
		<-ctx.Done()
		return nil
	}}
}
