// Package placement decides which agents hold the copies of each node's history.
package placement
