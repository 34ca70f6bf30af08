// Package objects feeds the change log from the API server. It converts Kubernetes objects to the
// types of package state, and passes them to a [changelog.Recorder].
//
// Pods and Nodes are already watched by packages pods and nodes, which share their watches with a
// [Feed]. [Watches] watches the other kinds and the Warning events. Those are optional: a kind that is
// forbidden or not served is reported to the recorder with the reason, and is retried.
//
// A conversion keeps only fields whose changes have a meaning. It drops heartbeats and messages, which
// would create versions, and annotations and environment variables, which may hold secrets.
package objects
