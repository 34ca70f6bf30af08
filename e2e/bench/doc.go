// Command bench measures an agent on a full node against its targets, for
// docs/performance.md. Let little else run on the machine, because caches and cores are
// shared.
//
// The node has 110 pods with 200 containers, a sample every 15 s, and 24 h of history.
// Its data comes from 180 answers of a real kubelet with 55 pods, stretched to 110 with
// noise (package fullnode), in two forms:
//
//   - As recorded: 4556 numbers per sample in the full form. 1866 of them are pressure
//     totals of 0, which cost nothing, so a footnote also has the bytes per number
//     without them.
//   - Everything moves: every counter moves in every slot, with pressure and network made
//     up from CPU time. 4776 numbers; the worst case, not a usual node.
//
// CPU is user and system time of a whole process, never wall time. Each measurement has
// a process of its own, and the stand-in kubelet another one. Rows that store directly
// write the full form in every slot; a whole agent asks for it in every fourth only.
//
// How rows are measured, beside what their notes say:
//
//	store, moving    two days into a ring, less the CPU for making the data. Disk is what files
//	                 occupy; writes are write_bytes of the second day, in which blocks also expire
//	read             ring.Chunks, with every row decoded; the newest time, so half of it is in
//	                 memory, unless noted
//	decode           kubelet.Decode of a full answer; the baseline is encoding/json into
//	                 k8s.io/kubelet's types
//	idle             the real binary with slots of 15 min, less a process that only has the
//	                 roster; beside it, an agent whose gossip stands still
//	speed            a day through fetch, decode and ring, as CPU of one sample over 15 s
//	pace             the real binary for --pace, less the roster
//	remote           the real binary with remote write for --pace, less one without it at the same
//	                 time: two that begin empty, then two with a day to send
//	gossip           a process that is only a member, with two others
//	resident         VmRSS of agentchild, an agent that can sample a day at speed first, and of
//	                 the real binary restarted on that day
//	crowd            the real binary; e2e/crowd simulates the other members
//	cluster          three agents and two aggregators with metrics.k8s.io, all real binaries, beside
//	                 the API server of package apiserver, which a client asks for all nodes' metrics
//	                 every 15 s; then the same with one aggregator. They are probed as the manifests
//	                 say. The target is metrics-server's CPU on a real cluster
//	reopen           ring.Open in a new process, after kill −9
//	days             a whole agent, one slot after the other. The last day's end may be at most
//	                 1.1 times the second's
package main
