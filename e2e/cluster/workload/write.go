package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/spf13/pflag"
)

// write overwrites a file once a second. It syncs the file, so that the disk I/O is the container's own.
func write() command {
	flags := pflag.NewFlagSet("write", pflag.ContinueOnError)
	path := flags.String("file", "", "the file to write")
	size := flags.Uint("bytes", 256<<10, "bytes to write per second")
	return command{flags, func(ctx context.Context) (err error) {
		f, err := os.Create(*path)
		if err != nil {
			return fmt.Errorf("--file: %w", err)
		}
		defer func() { err = errors.Join(err, f.Close()) }()
		content, t := make([]byte, *size), time.NewTicker(time.Second)
		defer t.Stop()
		for {
			select {
			case <-ctx.Done():
				return nil
			case <-t.C:
			}
			if _, err := f.WriteAt(content, 0); err != nil {
				return err
			}
			if err := f.Sync(); err != nil {
				return err
			}
		}
	}}
}
