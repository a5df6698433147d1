using System.Collections.Immutable;
using Quorate.DynamoDb.Door.Api.Items;
using Quorate.DynamoDb.Door.Api.Tables;
using Quorate.DynamoDb.Door.Expiry;
using Quorate.DynamoDb.Door.Streams;

namespace Quorate.DynamoDb.Door.Api;

/// <summary>The operations that are served. Each has a row in docs/protocols/dynamodb-reference.md.</summary>
internal static class TableOperations
{
    /// <summary>The table.</summary>
    public static ImmutableArray<TableOperation> All { get; } =
    [
        new("GetItem", ItemCalls.GetAsync) { IsBrief = true },
        new("PutItem", ItemCalls.PutAsync) { IsBrief = true, Writes = true },
        new("UpdateItem", ItemCalls.UpdateAsync) { IsBrief = true, Writes = true },
        new("DeleteItem", ItemCalls.DeleteAsync) { IsBrief = true, Writes = true },
        new("Query", PageCalls.QueryAsync),
        new("Scan", PageCalls.ScanAsync),
        new("BatchGetItem", BatchGetCall.ServeAsync),
        new("BatchWriteItem", BatchWriteCall.ServeAsync) { Writes = true },
        new("TransactGetItems", TransactionCalls.GetAsync),
        new("TransactWriteItems", TransactionCalls.WriteAsync) { Writes = true },

        new("CreateTable", CreateTableCall.ServeAsync) { Writes = true },
        new("UpdateTable", UpdateTableCall.ServeAsync) { Writes = true },
        new("DeleteTable", CatalogueCalls.DeleteAsync) { Writes = true },
        new("DescribeTable", CatalogueCalls.DescribeAsync),
        new("ListTables", CatalogueCalls.ListAsync),
        new("TagResource", TagCalls.TagAsync) { Writes = true },
        new("UntagResource", TagCalls.UntagAsync) { Writes = true },
        new("ListTagsOfResource", TagCalls.ListAsync),
        new("UpdateTimeToLive", TimeToLiveCalls.UpdateAsync) { Writes = true },
        new("DescribeTimeToLive", TimeToLiveCalls.DescribeAsync),

        new("ListStreams", StreamCalls.ListAsync) { IsOfStreams = true },
        new("DescribeStream", StreamCalls.DescribeAsync) { IsOfStreams = true },
        new("GetShardIterator", RecordCalls.GetIteratorAsync) { IsOfStreams = true },
        new("GetRecords", RecordCalls.GetRecordsAsync) { IsOfStreams = true },

        new("DescribeEndpoints", FixedAnswers.EndpointsAsync),
        new("DescribeLimits", FixedAnswers.LimitsAsync),
        new("DescribeContinuousBackups", FixedAnswers.ContinuousBackupsAsync),
    ];
}
