using System.Text.Json.Nodes;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.DynamoDb.Tests.Api;

/// <summary>The responses of the calls on tables and tags.</summary>
public sealed class CatalogueCallTests : ApiDoor
{
    [Fact]
    public async Task A_missing_policy_is_reported_with_the_ARN() => Assert.StartsWith(
        "Resource-based policy not found for the provided ResourceArn: arn:",
        $"{(await AskAsync("GetResourcePolicy", "'ResourceArn':$arn")).Json["message"]}", StringComparison.Ordinal);

    [Fact]
    public async Task Only_a_description_shows_the_default_warm_throughput()
    {
        Assert.Null((await DoAsync("CreateTable", "$new,$units"))["TableDescription"]!["WarmThroughput"]);
        Assert.NotNull((await DoAsync("DescribeTable", "'TableName':'new'"))["Table"]!["WarmThroughput"]);
        Assert.Null((await DoAsync("DeleteTable", "'TableName':'new'"))["TableDescription"]!["WarmThroughput"]);
    }

    [Fact]
    public async Task A_description_follows_the_changes_of_its_table()
    {
        await DoAsync("PutItem", "$T,'Item':{$1}");
        await DoAsync("UpdateTable", """
            $T,'BillingMode':'PROVISIONED',$units,'DeletionProtectionEnabled':true,
            'GlobalSecondaryIndexUpdates':[{'Update':{'IndexName':'global',$units}}],
            'StreamSpecification':{'StreamEnabled':true,'StreamViewType':'OLD_IMAGE'}
            """);
        JsonNode table = (await DoAsync("DescribeTable", "$T"))["Table"]!;
        Assert.Equal("ACTIVE 1", $"{table["TableStatus"]} {table["ItemCount"]}");
        AssertJson("'StreamEnabled':true,'StreamViewType':'OLD_IMAGE'", table["StreamSpecification"]);
        AssertJson(
            """
            'IndexName':'global',$index,'IndexStatus':'ACTIVE','ItemCount':0,'IndexSizeBytes':0,
            'IndexArn':'arn:aws:dynamodb:us-east-1:000000000000:table/shop/index/global',
            'WarmThroughput':{'ReadUnitsPerSecond':1,'WriteUnitsPerSecond':2,'Status':'ACTIVE'},
            'ProvisionedThroughput':{'NumberOfDecreasesToday':0,'ReadCapacityUnits':1,'WriteCapacityUnits':2}
            """,
            table["GlobalSecondaryIndexes"]![0]);
        Assert.Equal("ValidationException", (await AskAsync("DeleteTable", "$T")).Code);

        await DoAsync("UpdateTable", "$T,'BillingMode':'PAY_PER_REQUEST','DeletionProtectionEnabled':false");
        Assert.Equal("DELETING", $"{(await DoAsync("DeleteTable", "$T"))["TableDescription"]!["TableStatus"]}");
        Assert.Equal("ResourceNotFoundException", (await AskAsync("GetItem", "$T,'Key':{$1}")).Code);
    }

    [Fact]
    public async Task Throughputs_are_described_until_their_index_or_billing_mode_is_gone()
    {
        const string Limits =
            "'OnDemandThroughput':{'MaxReadRequestUnits':5},'WarmThroughput':{'ReadUnitsPerSecond':7}";
        await DoAsync("CreateTable", $"$new,'BillingMode':'PAY_PER_REQUEST',{Limits}");
        Assert.Equal("5  7 4000", await DescribeAsync("new"));
        await DoAsync("UpdateTable", "'TableName':'new','OnDemandThroughput':{'MaxWriteRequestUnits':-1}");
        Assert.Equal("5 -1 7 4000", await DescribeAsync("new"));
        await DoAsync("UpdateTable", "'TableName':'new','BillingMode':'PROVISIONED',$units");
        await DoAsync("UpdateTable", "'TableName':'new','BillingMode':'PAY_PER_REQUEST'");
        Assert.Equal("  7 4000", await DescribeAsync("new"));

        await ChangeIndexAsync("Update", $",{Limits}");
        Assert.Equal("5  7 4000", await DescribeAsync("shop"));
        await ChangeIndexAsync("Delete", "");
        await ChangeIndexAsync("Create", ",$index");
        Assert.Equal("  12000 4000", await DescribeAsync("shop"));

        Task ChangeIndexAsync(string action, string members) => DoAsync(
            "UpdateTable",
            "$T,'AttributeDefinitions':[$g],'GlobalSecondaryIndexUpdates':"
            + $"[{{'{action}':{{'IndexName':'global'{members}}}}}]");

        async Task<string> DescribeAsync(string name)
        {
            JsonNode table = (await DoAsync("DescribeTable", $"'TableName':'{name}'"))["Table"]!;
            JsonNode owner = table["GlobalSecondaryIndexes"]?[0] ?? table;
            (JsonNode? maximum, JsonNode warm) = (owner["OnDemandThroughput"], owner["WarmThroughput"]!);
            return $"{maximum?["MaxReadRequestUnits"]} {maximum?["MaxWriteRequestUnits"]} "
                + $"{warm["ReadUnitsPerSecond"]} {warm["WriteUnitsPerSecond"]}";
        }
    }

    [Fact]
    public async Task A_table_with_one_partition_is_counted_beyond_a_page()
    {
        string value = new('x', 300_000);
        for (int i = 0; i < 20; i++)
        {
            await DoAsync("PutItem", "$T,'Item':{'p':{'S':'a'},'s':{'N':'" + i + "'},'v':{'S':'" + value + "'}}");
        }

        Assert.Equal("20", $"{(await DoAsync("DescribeTable", "$T"))["Table"]!["ItemCount"]}");
    }

    // A request counts ten pages, and each has eleven of these items.
    [Fact]
    public async Task An_old_count_stands_in_for_six_hours()
    {
        string value = new('x', 390_000);
        for (int i = 0; i < 111; i++)
        {
            await DoAsync("PutItem", "$T,'Item':{'p':{'S':'a'},'s':{'N':'" + i + "'},'v':{'S':'" + value + "'}}");
        }

        Assert.Equal(110, await CountAfterAsync(hours: 0));
        await Eventually.TrueAsync(async () => await CountAfterAsync(hours: 0) == 111);
        Assert.Equal(111, await CountAfterAsync(hours: 5));

        // The new count may end after the first skip.
        await Eventually.TrueAsync(async () => await CountAfterAsync(hours: 7) == 110);

        async Task<int> CountAfterAsync(int hours)
        {
            Clock.Skip(TimeSpan.FromHours(hours));
            return (int)(await DoAsync("DescribeTable", "$T"))["Table"]!["ItemCount"]!;
        }
    }

    [Fact]
    public async Task Missing_features_have_empty_lists_and_are_refused_by_name()
    {
        await ExpectAsync("ListBackups", "", "'BackupSummaries':[]");
        await ExpectAsync("DescribeKinesisStreamingDestination", "$T", "$T,'KinesisDataStreamDestinations':[]");
        await DoAsync(
            "UpdateContinuousBackups", "$T,'PointInTimeRecoverySpecification':{'PointInTimeRecoveryEnabled':false}");
        Assert.Equal("PolicyNotFoundException", (await AskAsync("GetResourcePolicy", "'ResourceArn':$arn")).Code);
        RawTableResponse refused = await AskAsync("DynamoDB_20120810.CreateBackup", "$T");
        Assert.Equal(
            ("UnknownOperationException", "Quorate does not support the operation CreateBackup."),
            (refused.Code, $"{refused.Json["message"]}"));
    }

    [Fact]
    public async Task Only_a_retry_can_create_a_table_again()
    {
        List<string> codes = [];
        foreach (string id in (string[])["a", "a", "b"])
        {
            codes.Add((await AskAsync("CreateTable", "$new,$units", ("amz-sdk-invocation-id", id))).Code);
        }

        codes.Add((await AskAsync("CreateTable", "$shop")).Code);
        Assert.Equal(["", "", "ResourceInUseException", "ResourceInUseException"], codes);
        await ExpectAsync("ListTables", "'Limit':1", "'TableNames':['new'],'LastEvaluatedTableName':'new'");
        await ExpectAsync("ListTables", "'Limit':1,'ExclusiveStartTableName':'new'", "'TableNames':['shop']");
    }

    [Fact]
    public async Task Concurrent_changes_of_tags_all_count()
    {
        await Task.WhenAll("abcdefgh".Select(async key =>
        {
            using KindConnection client = Door.Connect();
            string request = Expand($"'ResourceArn':$arn,'Tags':[{{'Key':'{key}','Value':''}}]");
            Assert.Equal(200, (await client.AskAsync("TagResource", request)).Status);
        }));
        await DoAsync("UntagResource", "'ResourceArn':$arn,'TagKeys':['c','z']");
        JsonArray tags = (await DoAsync("ListTagsOfResource", "'ResourceArn':$arn"))["Tags"]!.AsArray();
        Assert.Equal("abdefgh", string.Concat(tags.Select(static tag => $"{tag!["Key"]}").Order()));
    }
}
