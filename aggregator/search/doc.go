// Package search runs the periodic queries of the whole cluster that look for problems: full volumes, throttled containers,
// memory leaks and failing requests.
//
// Such a query returns only what is wrong, so a source that has fallen silent looks healthy. The package therefore derives
// what a result may lack from its whole coverage, and a check may conclude that nothing is wrong only outside those gaps.
//
//	runner.go     when a search runs: in the rules' round, or else alone
//	gaps.go       what a result may lack
//	outcome.go    what a check may conclude, and the findings that it must keep
package search
