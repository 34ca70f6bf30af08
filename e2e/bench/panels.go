package main

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"strings"

	"github.com/prometheus/common/model"
)

func postForm(ctx context.Context, client *http.Client, url string, params url.Values) ([]byte, error) {
	header := http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}
	return send(ctx, client, http.MethodPost, url, header, strings.NewReader(params.Encode()))
}

// parseMatrix returns the series of a response. Those of an instant query have no values.
func parseMatrix(response []byte) (model.Matrix, error) {
	var parsed struct{ Data struct{ Result model.Matrix } }
	err := json.Unmarshal(response, &parsed)
	return parsed.Data.Result, err
}

// tolerance is the relative difference that two results may have. VictoriaMetrics computes
// rates differently, and the stores end the series of a replaced pod later.
const tolerance = 0.15

// checkAgreement returns an error unless both responses have data, and their values have about
// the same sum. A peer that lacked samples would look cheaper than it is.
func checkAgreement(ours, theirs []byte) error {
	var sums [2]float64
	for i, response := range [][]byte{ours, theirs} {
		matrix, err := parseMatrix(response)
		if err != nil {
			return err
		}
		if len(matrix) == 0 {
			return fmt.Errorf("no data in %.200s", response)
		}
		for _, series := range matrix {
			for _, v := range series.Values {
				sums[i] += float64(v.Value)
			}
		}
	}
	if !(math.Abs(sums[0]-sums[1]) <= tolerance*math.Abs(sums[0])) { // NaN must fail.
		return fmt.Errorf("the values sum to %g, but to %g in Rollcall", sums[1], sums[0])
	}
	return nil
}

// checkComplete returns an error if a response has warnings. A result that lacks nodes would look cheaper than it is.
func checkComplete(response []byte) error {
	var parsed struct{ Warnings []string }
	if err := json.Unmarshal(response, &parsed); err != nil {
		return err
	}
	if len(parsed.Warnings) > 0 {
		return fmt.Errorf("the result has the warnings %q", parsed.Warnings)
	}
	return nil
}
