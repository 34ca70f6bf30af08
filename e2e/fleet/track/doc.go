// Package track generates endless, realistic samples of pods and nodes from a recording of a
// real kubelet.
//
// Each pod replays a recorded one in a loop, with its own offset and scale, and with 5 % of
// noise. A value that was constant in the recording is constant in the track, so the samples
// compress like real ones.
package track
