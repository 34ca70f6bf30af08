package nodes

import (
	"cmp"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
)

// defaultKubeletPort applies if a Node reports no port, as in the API server.
const defaultKubeletPort = 10250

// An Endpoint is where a Node reports that its kubelet listens. The node itself writes it.
type Endpoint struct {
	Address string // an IP address or a DNS name; not validated
	Port    int
}

// endpointOf returns the endpoint with n's first address of the first type that n has. The address
// is empty if n has none of the types.
func endpointOf(n *corev1.Node, types []corev1.NodeAddressType) Endpoint {
	for _, t := range types {
		for _, a := range n.Status.Addresses {
			if a.Type == t && a.Address != "" {
				return Endpoint{a.Address, cmp.Or(int(n.Status.DaemonEndpoints.KubeletEndpoint.Port), defaultKubeletPort)}
			}
		}
	}
	return Endpoint{}
}

// Endpoint returns the current endpoint of a node's kubelet, selected by [Config.AddressTypes].
func (c *Store) Endpoint(node string) (Endpoint, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	n, ok := c.nodes[node]
	switch {
	case !ok:
		return Endpoint{}, errors.New("the API server does not list the node")
	case n.endpoint.Address == "":
		return Endpoint{}, fmt.Errorf("the Node's status has no address of the types %v (--kubelet-preferred-address-types)", c.cfg.AddressTypes)
	}
	return n.endpoint, nil
}
