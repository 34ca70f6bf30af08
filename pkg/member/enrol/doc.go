// Package enrol obtains and renews an agent's certificate automatically.
//
// A [Client] generates a key, which never leaves the pod's memory, and requests a certificate
// for it from an aggregator. It authenticates with its pod's service account token, whose
// only audience is Rollcall. The aggregator (aggregator/pki/enrol) has the API server
// review the token. It signs a certificate only for the node that the token is bound to.
//
// A [Proof] binds the key and the token to one TLS connection, so a request cannot be
// forwarded or replayed. The token itself is the agent's credential. A stolen token can
// impersonate that node's agent, and no other, until it expires or the pod is deleted.
package enrol
