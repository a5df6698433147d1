using System.Collections.Immutable;
using Quorate.Doors.Http1;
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
        new("UpdateContinuousBackups", FixedAnswers.UpdateContinuousBackupsAsync),
        new("DescribeContributorInsights", FixedAnswers.ContributorInsightsAsync),
        new("DescribeKinesisStreamingDestination", FixedAnswers.KinesisDestinationsAsync),
        new("GetResourcePolicy", FixedAnswers.ResourcePolicyAsync),
        new("ListBackups", FixedAnswers.EmptyList("BackupSummaries")),
        new("ListContributorInsights", FixedAnswers.EmptyList("ContributorInsightsSummaries")),
        new("ListExports", FixedAnswers.EmptyList("ExportSummaries")),
        new("ListGlobalTables", FixedAnswers.EmptyList("GlobalTables")),
        new("ListImports", FixedAnswers.EmptyList("ImportSummaryList")),
    ];

    /// <summary>Returns the error for a request that names none of them.</summary>
    public static DynamoDbException Unknown(HttpRequest head) => new(
        "UnknownOperationException",
        head.Method == "POST"
        && head.Header("x-amz-target")?.Split('.', 2) is ["DynamoDB_20120810" or "DynamoDBStreams_20120810", var name]
            ? $"Quorate does not support the operation {Parameters.Echo(name)}."
            : "The request is not a POST whose X-Amz-Target names a supported operation.");
}
