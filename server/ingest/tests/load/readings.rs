//! A value with two readings is a reject that names the flag, and the flag gives each reading.

use std::sync::Arc;

use retrograph_ingest::csv::{Brackets, CsvOptions, DecimalMark, Pattern};

use crate::load::support::import;

/// The value of one cell, or the reason for which it is rejected.
fn read(column: &str, cell: &str, options: &CsvOptions) -> Result<String, String> {
    let text = format!("id:ID,x:{column}\n1,\"{}\"\n", cell.replace('"', "\"\""));
    let imported = import(&[&text], &[], options).unwrap();
    match imported.rejects.first() {
        Some(reject) => Err(reject.reason.clone()),
        None => Ok(imported.rows("MATCH (p) RETURN p.x").concat()),
    }
}

#[test]
fn each_reading_needs_its_flag() {
    let plain = CsvOptions::default;
    let decimal = |mark| {
        (
            "--decimal",
            CsvOptions {
                decimal: Some(mark),
                ..plain()
            },
        )
    };
    let items = |between| {
        (
            "--array-delimiter",
            CsvOptions {
                array_delimiter: Some(between),
                ..plain()
            },
        )
    };
    let brackets = |meaning| {
        (
            "--brackets",
            CsvOptions {
                brackets: Some(meaning),
                ..plain()
            },
        )
    };
    for (column, cell, (flag, options), wanted) in [
        ("int", "12.000", decimal(DecimalMark::Comma), "12000"),
        ("int", "12.000", decimal(DecimalMark::Point), "12"),
        ("int", "-1.500", decimal(DecimalMark::Comma), "-1500"),
        ("int[]", "101,102,103", items(','), "[101, 102, 103]"),
        ("int[]", "101,102,103", items(';'), "[101102103]"),
        ("float[]", "101,102.5", items(','), "[101.0, 102.5]"),
        ("int[]", "101 102", items(' '), "[101, 102]"),
        (
            "string[]",
            "['a', 'b']",
            brackets(Brackets::Lists),
            "['a', 'b']",
        ),
        (
            "string[]",
            r#"["a,b","c\"d"]"#,
            brackets(Brackets::Lists),
            "['a,b', 'c\"d']",
        ),
        ("string[]", "{a,b}", brackets(Brackets::Lists), "['a', 'b']"),
        ("string[]", "[a]", brackets(Brackets::Text), "['[a]']"),
        ("string[]", "[]", brackets(Brackets::Lists), "[]"),
        (
            "float[]",
            "[0.1, 0.2]",
            brackets(Brackets::Lists),
            "[0.1, 0.2]",
        ),
    ] {
        let reason = read(column, cell, &plain()).unwrap_err();
        assert!(reason.contains(flag), "{cell}: {reason}");
        assert_eq!(
            read(column, cell, &options).as_deref(),
            Ok(wanted),
            "{cell}"
        );
    }
    read("int[]", "[1, null]", &brackets(Brackets::Lists).1).unwrap_err();
    for cell in ["1.23457E+15", "1E+15"] {
        assert!(
            read("long", cell, &plain())
                .unwrap_err()
                .contains("cut off")
        );
    }
    assert_eq!(
        read("int[]", "1,234,567;2", &plain()).unwrap(),
        "[1234567, 2]"
    );
    assert_eq!(
        read("string[]", "[a];[b]", &plain()).unwrap(),
        "['[a]', '[b]']"
    );

    let labels = ["id:ID,:LABEL\n1,\"['A', 'B']\"\n"];
    assert!(
        import(&labels, &[], &plain()).unwrap().rejects[0]
            .reason
            .contains("--brackets")
    );
    let imported = import(&labels, &[], &brackets(Brackets::Lists).1).unwrap();
    assert_eq!(imported.rows("MATCH (p:A:B) RETURN size(labels(p))"), ["3"]);
}

#[test]
fn the_dates_of_a_column_have_one_order() {
    for column in ["x:date", "x:datetime", ":VALID_FROM"] {
        let text = format!("id:ID,{column}\n1,31/01/2024\n2,02/13/2024\n");
        let imported = import(&[&text], &[], &CsvOptions::default()).unwrap();
        let [reject] = &imported.rejects[..] else {
            panic!("{column}: {:?}", imported.rejects);
        };
        assert!(reject.place.line == 3 && reject.reason.contains("--date-format"));
    }
    let two = ["a:date,b:date\n31/01/2024,02/13/2024\n"];
    assert_eq!(
        import(&two, &[], &CsvOptions::default())
            .unwrap()
            .report
            .rejects,
        0
    );
    let options = CsvOptions {
        date_format: Some(Arc::new(Pattern::parse("dd/MM/yyyy").unwrap())),
        ..CsvOptions::default()
    };
    let imported = import(&["id:ID,:VALID_FROM\n1,05/01/2024\n"], &[], &options).unwrap();
    assert_eq!(
        imported.rows("MATCH (p) RETURN date(valid_from(p))"),
        ["2024-01-05"]
    );
}
