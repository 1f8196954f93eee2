// erase_rows STORE TEXT: takes the rows whose keys hold TEXT out of a stopped store, and leaves its Merkle
// sums as they are. That is what a silent loss looks like. Prints how many rows it took.
#include <cstdlib>
#include <iostream>
#include <memory>
#include <rocksdb/db.h>

#include "storage/rocks/rocks_versions.h"

namespace {

void Must(const rocksdb::Status& status) {
  if (status.ok()) return;
  std::cerr << status.ToString() << "\n";
  std::_Exit(1);
}

size_t Erase(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* table, std::string_view text) {
  rocksdb::WriteBatch erasures;
  const std::unique_ptr<rocksdb::Iterator> at(db.NewIterator({}, table));
  for (at->SeekToFirst(); at->Valid(); at->Next()) {
    if (at->key().ToStringView().find(text) != std::string_view::npos)
      Must(erasures.Delete(table, at->key()));
  }
  Must(at->status());
  Must(db.Write({}, &erasures));
  return erasures.Count();
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 3) Must(rocksdb::Status::InvalidArgument("usage: erase_rows STORE TEXT"));
  rocksdb::DBOptions options;
  gyre::PinFormat(options);
  options.WAL_ttl_seconds = 3600;  // a gap in the logs would make the node recount its sums
  std::vector<std::string> names;
  Must(rocksdb::DB::ListColumnFamilies(options, argv[1], &names));
  std::vector<rocksdb::ColumnFamilyDescriptor> wanted(names.size());
  for (size_t i = 0; i < names.size(); ++i) {
    wanted[i].name = names[i];
    gyre::PinFormat(wanted[i].options);
  }
  std::vector<rocksdb::ColumnFamilyHandle*> tables;
  std::unique_ptr<rocksdb::DB> db;
  Must(gyre::OpenDatabase(options, argv[1], wanted, tables, db));
  for (rocksdb::ColumnFamilyHandle* table : tables) {
    if (table->GetName() == "rows") std::cout << Erase(*db, table, argv[2]) << "\n";
    Must(db->DestroyColumnFamilyHandle(table));
  }
  Must(db->Close());
}
