package ring

import (
	"errors"
	"io/fs"
	"syscall"
)

// A Fault classifies the reason why samples are not written to disk.
type Fault int

const (
	// OtherFault means that the reason is none of the following.
	OtherFault Fault = iota
	// NoSpace means that the file system or a quota is full, or nearly so.
	NoSpace
	// NoPermission means that the agent's user may not write to the directory.
	NoPermission
	// ReadOnlyVolume means that the file system is mounted read-only.
	ReadOnlyVolume
	// InUse means that another process has locked the directory.
	InUse
	// OtherSchema means that the store has another schema version.
	OtherSchema
	// FailingDisk means that the disk hangs, or returns I/O errors.
	FailingDisk
)

// errNoResponse means that the disk hangs. Its text is the middle of a sentence.
var errNoResponse = errors.New("has not responded")

func faultOf(err error) Fault {
	switch {
	case errors.Is(err, ErrInUse): // Some systems report a held lock as a lack of permission.
		return InUse
	case errors.Is(err, errNoSpace), errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return NoSpace
	case errors.Is(err, fs.ErrPermission):
		return NoPermission
	case errors.Is(err, syscall.EROFS):
		return ReadOnlyVolume
	case errors.Is(err, errSchema):
		return OtherSchema
	case errors.Is(err, errNoResponse), errors.Is(err, syscall.EIO):
		return FailingDisk
	default:
		return OtherFault
	}
}
