using System.Collections.Immutable;
using Quorate.Doors.Audit;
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
        new("GetItem", AuditClass.Read, ItemCalls.GetAsync) { IsBrief = true },
        new("PutItem", AuditClass.Write, ItemCalls.PutAsync) { IsBrief = true, Writes = true },
        new("UpdateItem", AuditClass.Write, ItemCalls.UpdateAsync) { IsBrief = true, Writes = true },
        new("DeleteItem", AuditClass.Write, ItemCalls.DeleteAsync) { IsBrief = true, Writes = true },
        new("Query", AuditClass.Read, PageCalls.QueryAsync),
        new("Scan", AuditClass.Read, PageCalls.ScanAsync),
        new("BatchGetItem", AuditClass.Read, BatchGetCall.ServeAsync),
        new("BatchWriteItem", AuditClass.Write, BatchWriteCall.ServeAsync) { Writes = true },
        new("TransactGetItems", AuditClass.Read, TransactionCalls.GetAsync),
        new("TransactWriteItems", AuditClass.Write, TransactionCalls.WriteAsync) { Writes = true },

        new("CreateTable", AuditClass.Admin, CreateTableCall.ServeAsync) { Writes = true },
        new("UpdateTable", AuditClass.Admin, UpdateTableCall.ServeAsync) { Writes = true },
        new("DeleteTable", AuditClass.Admin, CatalogueCalls.DeleteAsync) { Writes = true },
        new("DescribeTable", AuditClass.Read, CatalogueCalls.DescribeAsync),
        new("ListTables", AuditClass.Read, CatalogueCalls.ListAsync),
        new("TagResource", AuditClass.Admin, TagCalls.TagAsync) { Writes = true },
        new("UntagResource", AuditClass.Admin, TagCalls.UntagAsync) { Writes = true },
        new("ListTagsOfResource", AuditClass.Read, TagCalls.ListAsync),
        new("UpdateTimeToLive", AuditClass.Admin, TimeToLiveCalls.UpdateAsync) { Writes = true },
        new("DescribeTimeToLive", AuditClass.Read, TimeToLiveCalls.DescribeAsync),

        new("ListStreams", AuditClass.Read, StreamCalls.ListAsync) { IsOfStreams = true },
        new("DescribeStream", AuditClass.Read, StreamCalls.DescribeAsync) { IsOfStreams = true },
        new("GetShardIterator", AuditClass.Read, RecordCalls.GetIteratorAsync) { IsOfStreams = true },
        new("GetRecords", AuditClass.Read, RecordCalls.GetRecordsAsync) { IsOfStreams = true },

        new("DescribeEndpoints", AuditClass.Session, FixedAnswers.EndpointsAsync),
        new("DescribeLimits", AuditClass.Session, FixedAnswers.LimitsAsync),
        new("DescribeContinuousBackups", AuditClass.Read, FixedAnswers.ContinuousBackupsAsync),
        new("UpdateContinuousBackups", AuditClass.Admin, FixedAnswers.UpdateContinuousBackupsAsync),
        new("DescribeContributorInsights", AuditClass.Read, FixedAnswers.ContributorInsightsAsync),
        new("DescribeKinesisStreamingDestination", AuditClass.Read, FixedAnswers.KinesisDestinationsAsync),
        new("GetResourcePolicy", AuditClass.Read, FixedAnswers.ResourcePolicyAsync),
        new("ListBackups", AuditClass.Read, FixedAnswers.EmptyList("BackupSummaries")),
        new("ListContributorInsights", AuditClass.Read, FixedAnswers.EmptyList("ContributorInsightsSummaries")),
        new("ListExports", AuditClass.Read, FixedAnswers.EmptyList("ExportSummaries")),
        new("ListGlobalTables", AuditClass.Read, FixedAnswers.EmptyList("GlobalTables")),
        new("ListImports", AuditClass.Read, FixedAnswers.EmptyList("ImportSummaryList")),
    ];

    /// <summary>Returns the error for a request that names none of them.</summary>
    public static DynamoDbException Unknown(HttpRequest head) => new(
        "UnknownOperationException",
        head.Method == "POST"
        && head.Header("x-amz-target")?.Split('.', 2) is ["DynamoDB_20120810" or "DynamoDBStreams_20120810", var name]
            ? $"Quorate does not support the operation {Parameters.Echo(name)}."
            : "The request is not a POST whose X-Amz-Target names a supported operation.");
}
