using System.Text.Json.Nodes;
using Quorate.Core;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.DynamoDb.Tests.Api;

/// <summary>Global indexes whose keys have several attributes.</summary>
public sealed class CompositeKeyTests : ApiDoor
{
    // An upper-case letter is a partition attribute, and a lower-case one a sort attribute. Only n is a number.
    private const string Wide = "ABcn";

    // The items' values of A, B, c and n, in the order of the index. The last one is sparse.
    private static readonly string[] Items =
        ["x y a 2", "x y a 10", "x y ab 1", "x y b -1", "x y b 3", "x z a 2", "xy y a 2", "x yy a 2", "x y a"];

    [Fact]
    public async Task A_query_fixes_leading_attributes_and_may_give_the_last_a_range()
    {
        foreach ((int i, string item) in Items.Index())
        {
            // Half of the items are older than the index.
            if (i == Items.Length / 2) { await DoAsync("UpdateTable", NewIndex(Wide)); }
            string values = string.Concat(Wide.Zip(item.Split(' '), static (name, value) =>
                $",'{name}':{{'{TypeOf(name)}':'{value}'}}"));
            await DoAsync("PutItem", $"$T,'Item':{{'p':{{'S':'a'}},'s':{{'N':'{Items.Length - i}'}}{values}}}");
        }

        await Eventually.TrueAsync(async () =>
        {
            Door.Node.Pass(1000);
            return (await AskAsync("Query", Query("A = :x AND B = :y"))).Status == 200;
        });
        (string Condition, int[] Items)[] queries =
        [
            ("B = :y AND A = :x", [0, 1, 2, 3, 4]),
            ("A = :x AND B = :z", [5]),
            ("A = :x AND B = :y AND c = :a", [0, 1]),
            ("A = :x AND B = :y AND c > :a", [2, 3, 4]),
            ("A = :x AND B = :y AND c <= :a", [0, 1]),
            ("A = :x AND B = :y AND begins_with(c, :a)", [0, 1, 2]),
            ("A = :x AND B = :y AND c = :a AND n > :2", [1]),
            ("A = :x AND B = :y AND c = :b AND n < :3", [3]),
            ("A = :x AND B = :y AND c = :b AND n BETWEEN :2 AND :3", [4]),
        ];
        foreach ((string condition, int[] expected) in queries)
        {
            Assert.Equal(expected, await ReadPagesAsync("Query", Query(condition)));
            Assert.Equal(
                expected.Reverse(), await ReadPagesAsync("Query", Query(condition) + ",'ScanIndexForward':false"));
        }

        Assert.Equal(Enumerable.Range(0, 8), (await ReadPagesAsync("Scan", "$T,'IndexName':'wide'")).Order());
        JsonNode described = (await DoAsync("DescribeTable", "$T"))["Table"]!["GlobalSecondaryIndexes"]![1]!;
        Assert.Equal(Parse(KeyOf(Wide))["KeySchema"]!.ToJsonString(), described["KeySchema"]!.ToJsonString());

        string half = $"{{'S':'{new string('x', 1025)}'}}";
        await RefuseAsync("Query", Query("A = :x"), "missed key schema element: B");
        await RefuseAsync("Query", Query("A = :x AND B > :y"), "not supported");
        await RefuseAsync("Query", Query("A = :x AND B = :y AND n = :2"), "missed key schema element: c");
        await RefuseAsync("Query", Query("A = :x AND B = :y AND c > :a AND n = :2"), "not supported");
        await RefuseAsync("Query", Query("A = :x AND B = :y") + ",'FilterExpression':'n = :x'", "attribute: n");
        await RefuseAsync("PutItem", "$T,'Item':{$1,'n':{'S':'1'}}", "Type mismatch for Index Key n");
        await RefuseAsync("PutItem", $"$T,'Item':{{$1,'A':{half},'B':{half}}}", "Actual Size: 2050 bytes");
    }

    [Fact]
    public async Task Only_a_global_index_of_an_upgraded_cluster_has_up_to_four_attributes_in_each_part()
    {
        await RefuseAsync("UpdateTable", NewIndex("ABCDE"), "maximum allowed number of HASH");
        await RefuseAsync("UpdateTable", NewIndex("Abcdef"), "maximum allowed number of RANGE");
        await RefuseAsync("UpdateTable", NewIndex("AbC"), "must precede RANGE");
        await RefuseAsync("UpdateTable", NewIndex("Abb"), "have the same name");
        await RefuseAsync("CreateTable", $"'TableName':'new',{KeyOf("AB")},{TypesOf("AB")}", "not a RANGE key");
        await RefuseAsync(
            "CreateTable",
            $"'TableName':'new',{KeyOf("Ab")},{TypesOf("Abc")},'LocalSecondaryIndexes':[{IndexOf("Abc")}]",
            "less than or equal to 2");

        Door.Node.Level = FeatureLevel.CompositeKeys - 1;
        await RefuseAsync("UpdateTable", NewIndex("ABCDefgh"), "until all members are upgraded");
        Door.Node.Level = FeatureLevel.CompositeKeys;
        await DoAsync("UpdateTable", NewIndex("ABCDefgh"));
    }

    private static char TypeOf(char name) => name is 'n' or '2' or '3' ? 'N' : 'S';

    private static string KeyOf(string names) => "'KeySchema':[" + string.Join(',', names.Select(static name =>
        $"{{'AttributeName':'{name}','KeyType':'{(char.IsUpper(name) ? "HASH" : "RANGE")}'}}")) + "]";

    private static string TypesOf(string names) => "'AttributeDefinitions':[" + string.Join(',', names.Distinct()
        .Select(static name => $"{{'AttributeName':'{name}','AttributeType':'{TypeOf(name)}'}}")) + "]";

    private static string IndexOf(string names) =>
        $"{{'IndexName':'wide','Projection':{{'ProjectionType':'KEYS_ONLY'}},{KeyOf(names)}}}";

    private static string NewIndex(string names) =>
        $"$T,{TypesOf(names)},'GlobalSecondaryIndexUpdates':[{{'Create':{IndexOf(names)}}}]";

    // The placeholder :x stands for x.
    private static string Query(string condition) =>
        $"$T,'IndexName':'wide','KeyConditionExpression':'{condition}','ExpressionAttributeValues':{{"
        + string.Join(',', condition.Split(':').Skip(1).Select(static rest =>
            $"':{rest[0]}':{{'{TypeOf(rest[0])}':'{rest[0]}'}}")) + "}";

    private async Task RefuseAsync(string operation, string request, string words)
    {
        RawTableResponse response = await AskAsync(operation, request);
        Assert.Contains(words, $"{response.Json["message"]}", StringComparison.Ordinal);
    }

    // Each page has one item. Returns the items' places in the list above.
    private async Task<List<int>> ReadPagesAsync(string operation, string request)
    {
        List<int> found = [];
        for (string start = ""; found.Count <= Items.Length;)
        {
            JsonNode page = await DoAsync(operation, $"{request},'Limit':1{start}");
            if (page["Items"] is not JsonArray { Count: 1 } items) { break; }
            found.Add(Items.Length - ($"{items[0]!["s"]!["N"]}"[0] - '0'));
            start = $",'ExclusiveStartKey':{page["LastEvaluatedKey"]!.ToJsonString()}";
        }

        return found;
    }
}
