using System.IO.Hashing;
using System.Text;
using Quorate.DynamoDb.Door;
using Quorate.DynamoDb.Door.Connections;
using Quorate.DynamoDb.Door.Storage;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Reads;
using Quorate.Fixtures;
using Quorate.Replication;
using Xunit;

namespace Quorate.Server.Tests.DynamoDb;

/// <summary>What the DynamoDB door does with a request before and after its handler.</summary>
public sealed class TableConnectionTests
{
    private const string Head = "POST / HTTP/1.1\r\nHost: a\r\nX-Amz-Target: DynamoDB_20120810.ListTables\r\n";

    [Fact]
    public async Task Every_response_has_an_id_and_the_checksum_of_its_body()
    {
        await using KindDoor door = await KindDoor.OpenAsync(new DynamoDbSample());
        using KindConnection client = door.Connect();
        var ledger = new Ledger(new DynamoDbSample());
        await ledger.BeginAsync(client);
        await ledger.AppendAsync(client, 3000, 9000, 200_000, 70_000, 10);
        List<RawS3Response> responses = [];
        foreach (string operation in (string[])["Query", "ListTables", "ExecuteStatement"])
        {
            byte[] body = RawDynamoDb.Bytes($"{{{DynamoDbSample.Partition}}}");
            responses.Add(await client.CallAsync("POST /", body, RawDynamoDb.Target(operation)));
        }

        Assert.Equal([200, 200, 400], responses.Select(static one => one.Status));
        Assert.All(responses, static one =>
            Assert.Equal($"{Crc32.HashToUInt32(one.Body)}", one.Headers["x-amz-crc32"]));
        Assert.Distinct(responses.Select(static one => one.Headers["x-amzn-requestid"]));
        Assert.Contains("coral.service#UnknownOperationException", responses[2].Text, StringComparison.Ordinal);
        await ledger.CheckAsync(client);
    }

    [Fact]
    public async Task The_root_is_healthy_while_the_keyspace_has_a_quorum()
    {
        await using KindDoor door = await KindDoor.OpenAsync(new DynamoDbSample());
        using KindConnection client = door.Connect();
        RawS3Response healthy = await client.CallAsync("GET /", []);
        Assert.Equal((200, "healthy:"), (healthy.Status, healthy.Text.Split(' ')[0]));
        Assert.Equal(400, (await client.CallAsync("GET /other", [])).Status);
        door.Node.LinearizableOutcome = RequestOutcome.NoLeader;
        Assert.Equal(503, (await client.CallAsync("GET /", [])).Status);
    }

    [Fact]
    public void Only_the_write_of_one_item_reports_a_lock_as_a_conflict()
    {
        Assert.Equal(
            "TransactionConflictException",
            Assert.Throws<DynamoDbException>(static () => new TableReply(ReplyStatus.Locked).Checked()).Code);
        Assert.Equal(
            "ThrottlingException",
            Assert.Throws<DynamoDbException>(static () => new ReadResult(ReplyStatus.Locked).Checked()).Code);
    }

    [Fact]
    public async Task Malformed_bodies_are_refused_and_the_connection_stays_open()
    {
        await using KindDoor door = await KindDoor.OpenAsync(new DynamoDbSample());
        using KindConnection client = door.Connect();
        string deep = $"{{'a':{new string('[', 300)}{new string(']', 300)}}}";
        foreach (string json in (string[])["", "[]", "{", "{}{}", @"{'a':'\ud800'}", @"{'\udc00':1}", deep])
        {
            Assert.Equal("SerializationException", (await client.AskAsync("ListTables", json)).Code);
        }

        byte[] latin = Encoding.Latin1.GetBytes("""{"a":"ü"}""");
        Assert.Equal(400, (await client.CallAsync("POST /", latin, RawDynamoDb.Target("ListTables"))).Status);
        string tokens = $"{{'a':[{string.Join(',', Enumerable.Repeat("[]", 1_000_000))}]}}";
        Assert.Equal(413, (await client.AskAsync("ListTables", tokens)).Status);
        await client.DemandAsync("ListTables", @"{'a':'\ud83d\ude00 \\ud800'}");
        Assert.Equal(1, client.Connects);
    }

    [Theory]
    [InlineData(Head + "Transfer-Encoding: chunked\r\n\r\n1\r\n{\r\n1\r\n}\r\n0\r\n\r\n", "200")]
    [InlineData(Head + "Content-Length: 2\r\nExpect: 100-continue\r\n\r\n", "100")]
    [InlineData(Head + "Content-Length: 16777217\r\n\r\n", "413")]
    [InlineData(Head + "Content-Length: two\r\n\r\n", "400")]
    [InlineData("OPTIONS / HTTP/1.1\r\nHost: a\r\nOrigin: http://localhost\r\n\r\n", "400")]
    public async Task The_framing_is_checked_before_the_body_arrives(string request, string status)
    {
        await using KindDoor door = await KindDoor.OpenAsync(new DynamoDbSample());
        using KindConnection client = door.Connect();
        await client.SendAsync(Encoding.ASCII.GetBytes(request));
        Assert.Equal(status, (await client.ReadLineAsync()).Split(' ')[1]);
    }

    [Fact]
    public void A_rule_of_a_port_names_a_header_and_a_valid_value()
    {
        Assert.Equal(new(8001, "quorate-read", "bounded=1s"), PortDefault.Parse("8001:read=bounded=1s"));
        Assert.Equal(new(1, "quorate-write", "all"), PortDefault.Parse("1:write=all"));
        Assert.All(
            ["read=any", "0:read=any", "65536:read=1", "1:write=any", "1:read=8", "1:scan=1", "1:read"],
            static text => Assert.NotNull(PortDefault.Setting.ProblemOf(text)));
    }
}
