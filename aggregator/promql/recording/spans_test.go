package recording

import (
	"testing"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
)

func TestPiecesHaveEachEvaluationOfTheSpansOnce(t *testing.T) {
	const minute, hour = 60_000, 3_600_000
	at := seriesset.Steps{Start: 10*minute + 7, End: 60*hour - minute + 7, Every: minute}
	spans, _ := SpansOf(at, 0, at.End)
	want := seriesset.Steps{Start: hour + 7, End: 59*hour - minute + 7, Every: minute}
	if got := spans.Evaluations(); got != want {
		t.Fatalf("the spans have the evaluations %v, want %v", got, want)
	}
	next := want.Start
	for first := 0; first < spans.Count(); first += 24 {
		piece := spans.Piece(first, 24).Evaluations()
		if piece.Start != next {
			t.Errorf("a piece begins at %d, want %d", piece.Start, next)
		}
		next = piece.End + minute
	}
	if next != want.End+minute {
		t.Errorf("the pieces end before %d, want the end %d", next, want.End)
	}
}
