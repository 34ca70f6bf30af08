package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"time"

	"golang.org/x/net/bpf"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"
)

// Offsets in an IPv4 packet without options. TCP and UDP both begin with the two ports.
const (
	lengthOffset                            = 2
	protocolOffset                          = 9
	sourceOffset, destinationOffset         = 12, 16
	sourcePortOffset, destinationPortOffset = 20, 22
	headersSize                             = 24
)

// packetBuffer is the socket's buffer, in bytes. It holds the burst at the end of a block.
const packetBuffer = 16 << 20

// traffic counts the bytes of IP packets.
type traffic struct{ tcp, udp int64 }

func (t traffic) total() int64 { return t.tcp + t.udp }

// perDay scales the bytes of some time to MB a day.
func perDay(bytes int64, elapsed time.Duration) float64 {
	return float64(bytes) / 1e6 * 24 / elapsed.Hours()
}

// measureTraffic calls work, and returns what the cluster's agents and aggregators send to each other meanwhile.
// The result is in MB of IP packets, scaled to a day. It is a total, because all connections on loopback come from one address.
func (c *cluster) measureTraffic(work func() error) (float64, error) {
	began := time.Now()
	counted, err := c.countTraffic([]uint16{gossipPort, peerPort}, work)
	return perDay(counted.total(), time.Since(began)), err
}

// countTraffic calls work, and returns the cluster's traffic from and to some ports meanwhile.
func (c *cluster) countTraffic(ports []uint16, work func() error) (traffic, error) {
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return traffic{}, fmt.Errorf("open a packet socket: %w", err)
	}
	socket := os.NewFile(uintptr(fd), "packet socket")
	defer socket.Close()
	if err := c.receiveHeaders(fd); err != nil {
		return traffic{}, fmt.Errorf("set up a packet socket: %w", err)
	}

	var total traffic
	var reader errgroup.Group
	reader.Go(func() (err error) {
		total, err = sumPackets(socket, ports)
		return err
	})
	err = work()
	if err := errors.Join(err, socket.SetReadDeadline(time.Now()), reader.Wait()); err != nil {
		return traffic{}, err
	}

	stats, err := unix.GetsockoptTpacketStats(fd, unix.SOL_PACKET, unix.PACKET_STATISTICS)
	if err != nil {
		return traffic{}, err
	}
	if stats.Drops > 0 {
		return traffic{}, fmt.Errorf("%d of %d packets were not counted", stats.Drops, stats.Packets)
	}
	return total, nil
}

// receiveHeaders makes a packet socket receive the headers of the packets from or to the cluster's addresses, and no others.
func (c *cluster) receiveHeaders(fd int) error {
	prefix := 127<<8 | uint32(c.network)
	program, err := bpf.Assemble([]bpf.Instruction{
		bpf.LoadAbsolute{Off: sourceOffset, Size: 2},
		bpf.JumpIf{Cond: bpf.JumpEqual, Val: prefix, SkipTrue: 2},
		bpf.LoadAbsolute{Off: destinationOffset, Size: 2},
		bpf.JumpIf{Cond: bpf.JumpEqual, Val: prefix, SkipFalse: 1},
		bpf.RetConstant{Val: headersSize},
		bpf.RetConstant{Val: 0},
	})
	if err != nil {
		return err
	}
	var filter []unix.SockFilter
	for _, in := range program {
		filter = append(filter, unix.SockFilter{Code: in.Op, Jt: in.Jt, Jf: in.Jf, K: in.K})
	}
	if err := unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}); err != nil {
		return err
	}
	if err := unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, packetBuffer); err != nil {
		return err
	}
	loopback, err := net.InterfaceByName("lo")
	if err != nil {
		return err
	}
	// A socket for one protocol receives only incoming packets, and so each packet once.
	ipv4 := binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, unix.ETH_P_IP))
	return unix.Bind(fd, &unix.SockaddrLinklayer{Protocol: ipv4, Ifindex: loopback.Index})
}

// sumPackets reads headers until the socket's deadline, and returns the traffic from and to some ports.
func sumPackets(socket *os.File, ports []uint16) (total traffic, _ error) {
	headers := make([]byte, headersSize)
	isCounted := func(offset int) bool {
		port := binary.BigEndian.Uint16(headers[offset:])
		return slices.Contains(ports, port)
	}
	for {
		_, err := socket.Read(headers)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return total, nil
		}
		if err != nil {
			return traffic{}, err
		}
		if !isCounted(sourcePortOffset) && !isCounted(destinationPortOffset) {
			continue
		}
		length := int64(binary.BigEndian.Uint16(headers[lengthOffset:]))
		if headers[protocolOffset] == unix.IPPROTO_UDP {
			total.udp += length
		} else {
			total.tcp += length
		}
	}
}
