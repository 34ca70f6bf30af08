package growth

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// A shape returns the usage in MiB, given the hours since the start.
type shape func(hours float64) float64

// The limit of all series, and the least rise that counts, in MiB.
const limit, least = 512, 10

// noisy adds noise of 2 % that lasts for minutes, and a few short peaks.
func noisy(s shape, seed uint64) shape {
	random, drift := rand.New(rand.NewPCG(seed, 0)), 0.0
	return func(hours float64) float64 {
		drift = 0.98*drift + 0.004*random.NormFloat64()
		peak := 0.0
		if random.IntN(100) == 0 {
			peak = 100
		}
		return s(hours)*(1+drift) + peak
	}
}

// sample returns the points of some hours, from a sample every 15 s.
func sample(s shape, hours float64) (points []Point) {
	for end := int64(Step); end <= int64(hours*hour); end += Step {
		value := math.Inf(1)
		for t := end - Step + 15; t <= end; t += 15 {
			value = min(value, s(float64(t)/hour))
		}
		points = append(points, Point{end, value})
	}
	return points
}

// firstAlarm returns the hour at which a series first has an urgent growth, not counting the hours before from.
func firstAlarm(points []Point, from float64) (hours float64, g *Growth) {
	for i, p := range points {
		if float64(p.Time) < from*hour {
			continue
		}
		g := Find(points[indexAt(points, p.Time-History):i+1], least, limit)
		if g != nil && g.Urgent(p.Time) {
			return float64(p.Time) / hour, g
		}
	}
	return 0, nil
}

func sawtooth(period float64) shape {
	return func(hours float64) float64 { return 150 + 300*math.Mod(hours, period)/period }
}

func warmUp(halfTime float64) shape {
	return func(hours float64) float64 { return 460 - 400*math.Pow(0.5, hours/halfTime) }
}

func TestNoFalseAlarm(t *testing.T) { testNoFalseAlarm(t, 0, 2) }

func TestNoFalseAlarm_Slow(t *testing.T) {
	testenv.Slow(t, "tries 18 more seeds")
	testNoFalseAlarm(t, 2, 20)
}

// testNoFalseAlarm tries the seeds from first until before end.
func testNoFalseAlarm(t *testing.T, first, end uint64) {
	for name, tt := range map[string]struct {
		shape shape
		// from is the hour at which the first rise has visibly ended. Until then, it is the same as a leak.
		from float64
	}{
		"steady near the limit":   {shape: func(float64) float64 { return 480 }},
		"a jump":                  {shape: func(hours float64) float64 { return 200 + 280*math.Floor(min(hours/3, 1)) }},
		"a ramp of 20 minutes":    {shape: func(hours float64) float64 { return 200 + 280*min(max(3*(hours-5), 0), 1) }},
		"teeth of 3 minutes":      {shape: sawtooth(0.05)},
		"teeth of 25 minutes":     {shape: sawtooth(25.0 / 60)},
		"teeth of 50 minutes":     {shape: sawtooth(50.0 / 60)},
		"teeth of 3 hours":        {shape: sawtooth(3), from: 3.1},
		"warm-up of 5 minutes":    {shape: warmUp(5.0 / 60)},
		"warm-up of 30 minutes":   {shape: warmUp(0.5)},
		"warm-up of 45 minutes":   {shape: warmUp(0.75)},
		"a cache that fills up":   {shape: func(hours float64) float64 { return 100 + 60*math.Log1p(12*hours) }},
		"a daily cycle":           {shape: func(hours float64) float64 { return 340 - 140*math.Cos(2*math.Pi*hours/24) }, from: 13},
		"usage that is declining": {shape: func(hours float64) float64 { return 480 - 5*hours }},
	} {
		t.Run(name, func(t *testing.T) {
			for seed := first; seed < end; seed++ {
				if at, g := firstAlarm(sample(noisy(tt.shape, seed), 48), tt.from); g != nil {
					t.Errorf("seed %d: an alarm after %.1f h: %+v", seed, at, g)
				}
			}
		})
	}
}

func TestLeakIsFoundBeforeTheLimit(t *testing.T) {
	for name, tt := range map[string]struct {
		shape shape
		// full is the hour at which the leak reaches the limit.
		full, perHour float64
	}{
		"fast":               {func(hours float64) float64 { return 140 + 117*hours }, 3.18, 117},
		"slow":               {func(hours float64) float64 { return 200 + 8*hours }, 39, 8},
		"after a warm-up":    {func(hours float64) float64 { return 200*min(4*hours, 1) + 50*hours }, 6.24, 50},
		"after a day":        {func(hours float64) float64 { return 200 + 60*max(0, hours-25) }, 30.2, 60},
		"after a high start": {func(hours float64) float64 { return 150 + 60*hours + 300*math.Floor(min(1, 1/(3*hours))) }, 6.03, 60},
		"after a brief peak": {func(hours float64) float64 { return 140 + 117*hours + 300*math.Floor(min(1, 1/(8*hours))) }, 3.18, 117},
		"under teeth":        {func(hours float64) float64 { return 100 + 80*hours + 600*math.Mod(hours, 0.05) }, 5.15, 80},
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(20) {
				at, g := firstAlarm(sample(noisy(tt.shape, seed), tt.full-0.5), 0)
				if g == nil {
					t.Fatalf("seed %d: no alarm until half an hour before the limit", seed)
				}
				left, estimate := tt.full-at, float64(g.FullAt)/hour-at
				if math.Abs(g.PerHour/tt.perHour-1) > 0.5 || math.Abs(estimate/left-1) > 0.5 {
					t.Errorf("seed %d: %.0f an hour and %.1f h left, want %.0f and %.1f", seed, g.PerHour, estimate, tt.perHour, left)
				}
			}
		})
	}
}

func TestRunawayDoesNotGetTheEarlierRate(t *testing.T) {
	runaway := func(hours float64) float64 { return 100 + 5*hours + 250*max(0, hours-24) }
	for minutes := 20; minutes <= 120; minutes += 2 {
		points := sample(runaway, 24+float64(minutes)/60)
		g := Find(points[indexAt(points, points[len(points)-1].Time-History):], least, 1024)
		if g == nil && minutes >= 90 || g != nil && g.PerHour < 200 {
			t.Errorf("after %d minutes: got %+v, want 255 an hour", minutes, g)
		}
	}
}

func TestFasterGrowthDoesNotGetTheEarlierRate(t *testing.T) {
	points := sample(func(hours float64) float64 { return 100 + 10*hours + 30*max(0, hours-24) }, 26)
	if g := Find(points[indexAt(points, 2*hour):], least, limit); g == nil || g.PerHour < 30 {
		t.Errorf("got %+v, want about 40 an hour", g)
	}
}

func TestDailyResetIsNoLeak(t *testing.T) {
	points := sample(func(hours float64) float64 { return 100 + 15*math.Mod(hours-0.001, 24) }, 72)
	if at, g := firstAlarm(points, 24.1); g != nil {
		t.Errorf("an alarm after %.1f h: %+v", at, g)
	}
}

func TestExactLine(t *testing.T) {
	var points []Point
	for t := int64(0); t <= hour; t += Step {
		points = append(points, Point{t, 100 + float64(t)/36})
	}
	if got, want := Find(points, least, 300), (Growth{PerHour: 100, FullAt: 2 * hour}); got == nil || got.PerHour != want.PerHour || math.Abs(float64(got.FullAt-want.FullAt)) > 1 {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if got := Find(points, least, 0); got == nil || got.FullAt != 0 {
		t.Errorf("without a limit, got %+v", got)
	}
	for name, few := range map[string][]Point{"no point": nil, "one point": points[:1], "20 minutes": points[:11], "a gap": {points[0], points[30]}} {
		if got := Find(few, least, 300); got != nil {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}
