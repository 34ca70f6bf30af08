package node

import (
	"strings"
	"testing"
)

func TestParseMounts(t *testing.T) {
	for name, tt := range map[string]struct {
		line string
		want mount
	}{
		"spaces in the options":    {`7 1 0:9 / /c rw - 9p C: rw,path=C:\Program Files (x86),mmap`, mount{"/c", "9p", "C:", false}},
		"separator in the options": {`7 1 0:9 / /c rw shared:1 master:2 - 9p C: ro,path=a - b c d`, mount{"/c", "9p", "C:", true}},
		"escaped mount point":      {`7 1 8:1 / /a\040-\040b ro - ext4 /dev/sda1 rw`, mount{"/a - b", "ext4", "/dev/sda1", true}},
		"no device":                {`7 1 0:9 / /run rw - tmpfs  rw`, mount{"/run", "tmpfs", "", false}},
		"read-only on an error":    {`7 1 8:1 / / rw - ext4 /dev/sda1 rw,errors=remount-ro`, mount{"/", "ext4", "/dev/sda1", false}},
		"read-only after an error": {`7 1 8:1 / / rw - ext4 /dev/sda1 rw,emergency_ro`, mount{"/", "ext4", "/dev/sda1", true}},
		"long line":                {`7 1 0:9 / /o rw - overlay none rw,lowerdir=` + strings.Repeat("/layer:", 20_000), mount{"/o", "overlay", "none", false}},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := parseMounts(tt.line + "\n")
			if err != nil || len(got) != 1 || got[0] != tt.want {
				t.Errorf("got %+v, %v; want %+v", got, err, tt.want)
			}
		})
	}
}
