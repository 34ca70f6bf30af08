// Package filled builds values without zero fields, so that the test of an encoding notices a field that it lacks.
package filled

import (
	"fmt"
	"reflect"
)

// New returns a value whose exported booleans are true, and whose exported numbers and strings all differ. Each slice and map has
// two elements. The type must not be recursive.
func New[T any]() *T {
	v := new(T)
	var next counter
	next.fill(reflect.ValueOf(v).Elem())
	return v
}

type counter int

func (c *counter) fill(v reflect.Value) {
	*c++
	switch kind := v.Kind(); {
	case !v.CanSet():
	case kind == reflect.Bool:
		v.SetBool(true)
	case kind == reflect.String:
		v.SetString(fmt.Sprint("text-", *c))
	case v.CanInt(), v.CanUint(), v.CanFloat():
		v.Set(reflect.ValueOf(*c).Convert(v.Type()))
	case kind == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		c.fill(v.Elem())
	case kind == reflect.Struct:
		for i := range v.NumField() {
			c.fill(v.Field(i))
		}
	case kind == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 2, 2))
		fallthrough
	case kind == reflect.Array:
		for i := range v.Len() {
			c.fill(v.Index(i))
		}
	case kind == reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		for range 2 {
			v.SetMapIndex(c.newValue(v.Type().Key()), c.newValue(v.Type().Elem()))
		}
	default:
		panic(fmt.Sprintf("cannot fill a value of the type %v", v.Type()))
	}
}

func (c *counter) newValue(t reflect.Type) reflect.Value {
	v := reflect.New(t).Elem()
	c.fill(v)
	return v
}
