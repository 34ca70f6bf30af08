package ring

import (
	"errors"
	"fmt"
	"io/fs"
	"syscall"
	"testing"
)

func TestFaultOf(t *testing.T) {
	for name, tt := range map[string]struct {
		err  error
		want Fault
	}{
		"nearly full":      {errNoSpace, NoSpace},
		"full":             {syscall.ENOSPC, NoSpace},
		"over the quota":   {syscall.EDQUOT, NoSpace},
		"no access":        {syscall.EACCES, NoPermission},
		"not permitted":    {syscall.EPERM, NoPermission},
		"read-only":        {syscall.EROFS, ReadOnlyVolume},
		"locked":           {errors.Join(ErrInUse, syscall.EACCES), InUse},
		"another schema":   {errSchema, OtherSchema},
		"an error of I/O":  {syscall.EIO, FailingDisk},
		"misleading words": {errors.New("no room in the quota"), OtherFault},
	} {
		t.Run(name, func(t *testing.T) {
			err := fmt.Errorf("write a slot: %w", &fs.PathError{Op: "write", Path: "/data", Err: tt.err})
			if got := faultOf(err); got != tt.want {
				t.Errorf("got %d, want %d", got, tt.want)
			}
		})
	}
}
