// Package cost holds only tests. They count the work of queries on one full node, which has the values of the recorded
// kubelet. Unlike CPU time, these counts do not depend on the machine's load.
package cost
