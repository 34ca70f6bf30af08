// Package sampling holds the tests of package sampler that need the ring on disk.
package sampling
