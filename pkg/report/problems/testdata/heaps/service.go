// Arguments, in KiB a second: garbage, sessions that last five minutes, and a leak.
package main

import (
	"bytes"
	"os"
	"strconv"
	"time"
)

var (
	sessions [300][][]byte
	leaked   [][]byte
)

func allocate(kib string) (all [][]byte) {
	n, _ := strconv.Atoi(kib)
	for range n {
		all = append(all, bytes.Repeat([]byte{1}, 1024))
	}
	return all
}

func main() {
	for second := 0; ; second++ {
		allocate(os.Args[1])
		sessions[second%len(sessions)] = allocate(os.Args[2])
		leaked = append(leaked, allocate(os.Args[3])...)
		time.Sleep(time.Second)
	}
}
