// Package turnover tests in simulated time whether two weeks of history survive the constant replacement of nodes.
//
// The register, the inventory, placement, grants and the forecast are real. The agents are models that store
// periods instead of blocks. Package simulated runs real agents, but only for hours.
package turnover
