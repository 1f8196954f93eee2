// The operations of the API. Each reads its parameters from `request`, and ends its call as call.h says.
#pragma once

#include "client/gateways/dynamodb/api/call.h"

namespace gyre::dynamodb {

inline constexpr size_t kTransactItemsMax = 100;
inline constexpr size_t kBatchReplyBytesMax = 16 << 20;

// The operation whose share of memory a request takes. That is its own, except for PartiQL. A statement that
// may be a read counts as one, because reads take more.
std::string_view AdmittedAs(std::string_view operation, std::string_view body);
// The memory that its statements take on top of that. A literal such as [1,1,1] is far shorter than its JSON.
size_t LiteralBytesIn(std::string_view body);

// These never block.
void GetItem(const CallRef& call, Fields& request);
void PutItem(const CallRef& call, Fields& request);
void UpdateItem(const CallRef& call, Fields& request);
void DeleteItem(const CallRef& call, Fields& request);
void BatchGetItem(const CallRef& call, Fields& request);
void BatchWriteItem(const CallRef& call, Fields& request);
void Query(const CallRef& call, Fields& request);
void Scan(const CallRef& call, Fields& request);
void TransactWriteItems(const CallRef& call, Fields& request);
void TransactGetItems(const CallRef& call, Fields& request);
void ExecuteStatement(const CallRef& call, Fields& request);
void BatchExecuteStatement(const CallRef& call, Fields& request);
void ExecuteTransaction(const CallRef& call, Fields& request);
void GetShardIterator(const CallRef& call, Fields& request);
void GetRecords(const CallRef& call, Fields& request);

// These do.
void CreateTable(const CallRef& call, Fields& request);
void UpdateTable(const CallRef& call, Fields& request);
void DeleteTable(const CallRef& call, Fields& request);
void DescribeTable(const CallRef& call, Fields& request);
void ListTables(const CallRef& call, Fields& request);
void ListStreams(const CallRef& call, Fields& request);
void DescribeStream(const CallRef& call, Fields& request);
void UpdateTimeToLive(const CallRef& call, Fields& request);
void DescribeTimeToLive(const CallRef& call, Fields& request);
void TagResource(const CallRef& call, Fields& request);
void UntagResource(const CallRef& call, Fields& request);
void ListTagsOfResource(const CallRef& call, Fields& request);
void DescribeEndpoints(const CallRef& call, Fields& request);
void DescribeLimits(const CallRef& call, Fields& request);
void DescribeContinuousBackups(const CallRef& call, Fields& request);
void UpdateContinuousBackups(const CallRef& call, Fields& request);
void UpdateContributorInsights(const CallRef& call, Fields& request);
void DescribeContributorInsights(const CallRef& call, Fields& request);
void DisableKinesisStreamingDestination(const CallRef& call, Fields& request);
void DescribeKinesisStreamingDestination(const CallRef& call, Fields& request);
void DeleteResourcePolicy(const CallRef& call, Fields& request);

}  // namespace gyre::dynamodb
