// The JSON that the page reads. It comes with the page, and is promised to nobody else.
#pragma once

#include <string>
#include <vector>

#include "client/console/survey.h"

namespace gyre {

// `flags`, `expires_s`, `served_by`: as in Console.
std::string ClusterDocument(const Survey& survey, int64_t now_ms, const std::vector<std::string>& flags,
                            int64_t expires_s, const std::string& served_by);
std::string RingDocument(const Survey& survey);
std::string KeysDocument(const Survey& survey, bool names_keys);
std::string HistoryDocument(const v1::History& history);
std::string LocationDocument(const Survey& survey, const std::string& keyspace,
                             const v1::LocateReply& location);

}  // namespace gyre
