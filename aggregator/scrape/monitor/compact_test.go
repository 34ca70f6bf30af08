package monitor

import (
	"net/netip"
	"reflect"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/testing/filled"
)

func TestCompactPodHasAllFields(t *testing.T) {
	want := filled.New[Pod]()
	want.Zone = ""
	want.Created = time.Unix(1795230000, 0)
	want.IP = netip.MustParseAddr("10.0.0.1")
	want.HostIP = netip.MustParseAddr("10.1.0.1")
	want.SecondIP = netip.MustParseAddr("fd00::1")
	want.Labels = MapOf(map[string]string{"app": "web"})
	want.Annotations = MapOf(map[string]string{"long": LongValue})
	compact := want.Compact()
	got := compact.Outline()
	got.Containers = compact.Containers()
	if !reflect.DeepEqual(&got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if !compact.Equal(new(got.Compact())) {
		t.Error("the pod differs from its copy")
	}

	for i := range reflect.TypeFor[Pod]().NumField() {
		other := *want
		field := reflect.ValueOf(&other).Elem().Field(i)
		isSet := !field.IsZero()
		field.SetZero()
		if isSet && compact.Equal(new(other.Compact())) {
			t.Errorf("Equal ignores the field %s", reflect.TypeFor[Pod]().Field(i).Name)
		}
	}
}
