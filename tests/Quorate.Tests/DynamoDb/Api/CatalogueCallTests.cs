using System.Text.Json.Nodes;
using Quorate.Tests.Kinds;
using Xunit;

namespace Quorate.Tests.DynamoDb.Api;

/// <summary>The responses of the calls on tables and tags.</summary>
public sealed class CatalogueCallTests : ApiDoor
{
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
