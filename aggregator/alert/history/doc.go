// Package history keeps the past of alerts, as records of the kind [state.KindAlert]. Package changelog limits them,
// hands them over, and stores them in the cluster log.
//
// A record describes one episode of an alert, and is named after its labels and its start. Aggregators agree on
// both, so a new one continues the records of its predecessor. A further record of each process shows when it
// evaluated the rules, which distinguishes a quiet time from an unknown one.
//
//	writer.go  from the alerts of each evaluation to records
//	reader.go  from records to episodes, and the time that they do not cover
//	series.go  ALERTS and ALERTS_FOR_STATE
//
// Times are in Unix seconds.
package history
