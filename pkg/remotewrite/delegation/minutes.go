package delegation

// Minute is the distance of the exported samples, in seconds.
const Minute = 60

// Minutes are the full minutes from First through Last, in Unix seconds. There are none if Last is before First.
type Minutes struct{ First, Last int64 }

// MinutesIn returns the full minutes of a range that includes both ends.
func MinutesIn(from, to int64) Minutes { return Minutes{NextMinute(from), to - to%Minute} }

// NextMinute returns the first full minute that is not before t.
func NextMinute(t int64) int64 { return (t + Minute - 1) / Minute * Minute }

// Empty reports whether there are no minutes.
func (m Minutes) Empty() bool { return m.Last < m.First }
