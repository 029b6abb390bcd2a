// Summary fields: the JSON fields common to a backup's manifest and a cluster manifest.
// docs/internals/format.md, "ID.manifest".
#pragma once

#include "sidecar/base/json.hpp"
#include "sidecar/base/json_fields.hpp"
#include "sidecar/repository/format/manifest.hpp"

namespace hot_backup {

// Keys appear in the order of docs/internals/format.md.
OrderedJson to_json(const MetadataSummary& metadata);
OrderedJson to_json(const Counts& counts);
OrderedJson to_json(const MessageTotals& messages);
OrderedJson to_json(const Coverage& coverage);
OrderedJson to_json(const LogGap& gap);
OrderedJson to_json(const SliceSummary& slice);
OrderedJson to_json(const CutSummary& cut);
// Each adds only the keys that differ from their defaults.
void add_identity(OrderedJson& summary, const DataIdentity& identity);
void add_message_fields(OrderedJson& json, const BackupSummary& summary);
void add_stamp(OrderedJson& summary, const BackupStamp& stamp);

// Each throws BadField.
MetadataSummary read_metadata(const Fields& fields);
Counts read_counts(const Fields& fields);
MessageTotals read_messages(const Fields& fields);
Coverage read_coverage(const Fields& fields);
SliceSummary read_slice_summary(const Fields& fields);
CutSummary read_cut(const Fields& fields);
DataIdentity read_identity(const Fields& summary);
BackupStamp read_stamp(const Fields& summary);
// Reads the fields that every kind of manifest has.
void read_common_fields(const Fields& fields, BackupSummary& summary);

}  // namespace hot_backup
