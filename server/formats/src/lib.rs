//! Parquet, xlsx and GraphML as sources of imports. They are apart from `retrograph-ingest`, which a server needs, because of the
//! libraries that read them.

mod graphml;
mod parquet;
mod xlsx;

use std::io;

pub use self::graphml::GraphmlSource;
pub use self::parquet::ParquetTable;
pub use self::xlsx::XlsxTable;

fn invalid(message: impl ToString) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, message.to_string())
}
