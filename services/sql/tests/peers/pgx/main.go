// Prints what pgx reads from the table `everything`, at the server in libpq's variables.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

const all = "SELECT * FROM everything WHERE id > $1 ORDER BY id"

func main() {
	if err := run(context.Background()); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context) error {
	conn, err := pgx.Connect(ctx, "")
	if err != nil {
		return err
	}
	defer conn.Close(ctx)

	for _, mode := range []pgx.QueryExecMode{
		pgx.QueryExecModeCacheStatement,
		pgx.QueryExecModeDescribeExec,
		pgx.QueryExecModeExec,
		pgx.QueryExecModeSimpleProtocol,
	} {
		if _, err := show(conn.Query(ctx, all, mode, 0)); err != nil {
			return err
		}
	}
	if err := bindEveryType(ctx, conn); err != nil {
		return err
	}

	batch := &pgx.Batch{}
	batch.Queue("SELECT 1 / $1::int", 0)
	batch.Queue("SELECT 2")
	if failure, ok := errors.AsType[*pgconn.PgError](conn.SendBatch(ctx, batch).Close()); ok {
		fmt.Println(failure.Code)
	}
	return conn.Ping(ctx)
}

// bindEveryType looks up each value of the table, in one pipeline.
func bindEveryType(ctx context.Context, conn *pgx.Conn) error {
	statement, err := conn.Prepare(ctx, "all", all)
	if err != nil {
		return err
	}
	rows, err := show(conn.Query(ctx, "all", 0))
	if err != nil {
		return err
	}
	batch := &pgx.Batch{}
	for _, row := range rows {
		for index, value := range row {
			query := "SELECT id FROM everything WHERE " + statement.Fields[index].Name + " = $1 ORDER BY id"
			batch.Queue(query, value).Query(func(rows pgx.Rows) error {
				_, err := show(rows, nil)
				return err
			})
		}
	}
	return conn.SendBatch(ctx, batch).Close()
}

// show prints and returns the result of a query.
func show(rows pgx.Rows, err error) ([][]any, error) {
	if err != nil {
		return nil, err
	}
	values, err := pgx.CollectRows(rows, pgx.CollectableRow.Values)
	if err != nil {
		return nil, err
	}
	text, err := json.Marshal(values)
	fmt.Println(string(text), rows.CommandTag())
	return values, err
}
