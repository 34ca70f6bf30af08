package targets

import (
	"fmt"
	"net/netip"
)

// CheckRemoteAddress returns an error for an address that would lead to the agent itself, or to a service of its node,
// such as a cloud's metadata.
func CheckRemoteAddress(ip netip.Addr) error {
	if !ip.Unmap().WithZone("").IsGlobalUnicast() {
		return fmt.Errorf("%v is a loopback, link-local or other special address; use one that all nodes can reach", ip)
	}
	return nil
}

// checkRemoteHost is like [CheckRemoteAddress] for the host of a URL. It accepts any name.
func checkRemoteHost(host string) error {
	ip, _ := netip.ParseAddr(host)
	if !ip.IsValid() {
		return nil
	}
	return CheckRemoteAddress(ip)
}
