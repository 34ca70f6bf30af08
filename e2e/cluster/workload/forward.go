package main

import (
	"context"
	"errors"
	"net"

	"github.com/spf13/pflag"

	"github.com/rollcall-metrics/rollcall/e2e/cluster/sandbox"
)

// forward lets a pod stand in for a server that runs as a plain process.
func forward() command {
	flags := pflag.NewFlagSet("forward", pflag.ContinueOnError)
	listen := flags.String("listen", ":8080", "address")
	to := flags.String("to", "", "address of the server")
	return command{flags, func(ctx context.Context) error {
		if *to == "" {
			return errors.New("--to is required")
		}
		l, err := net.Listen("tcp", *listen)
		if err != nil {
			return err
		}
		sandbox.Pipe(ctx, l, "tcp", *to)
		return nil
	}}
}
