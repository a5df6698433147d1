using System.Text;
using System.Text.Json;
using Quorate.Core;
using Quorate.Doors.Transactions;
using Quorate.Etcd.Door;
using Quorate.Rpc.Transactions;
using Xunit;

namespace Quorate.Server.Tests.Transactions;

/// <summary>The parser of <c>POST /v1/transactions</c>. Single quotes stand for double quotes.</summary>
public sealed class TransactionRequestTests
{
    private const string Valid = """
        {'id':'x','parts':[{'keyspace':'a','user':'u','password':'secret',
          'if':[{'key':'k','modRevision':7},{'key':{'base64':'/w=='},'value':'\u00e9'},{'lease':'5','key':'l'}],
          'then':[['get','k'],['put','k',1.5,{'lease':9}],['delete','\ud83d\ude00']]},
         {'keyspace':'b','token':'t','then':[['put','k','v']]}]}
        """;

    private static readonly string[] Pieces =
    [
        "'", "{", "}", "[", "]", ",", ":", "null", "true", "-1", "1e999", "99999999999999999999", "''", "[]", "{}",
        "\\ud800", "\\u0000", "'key'", "'key':'k',", "'keyspace'", "{'base64':'!'}", "{'base64':7}", "['put']",
    ];

    [Theory]
    [InlineData("", "not valid JSON")]
    [InlineData("[]", "must be a JSON object")]
    [InlineData("{'parts':[]}", "needs \"parts\"")]
    [InlineData("{'id':'','parts':[]}", "from 1 to 256 bytes")]
    [InlineData("{'id':7,'parts':[]}", "a string that has from 1 to 256 bytes")]
    [InlineData("{'parts':[1,]}", "not valid JSON. See line 1")]
    [InlineData("{'waitForRevisions':0,'parts':[{'keyspace':'a','if':[{}]}]}", "true or false")]
    [InlineData("{'id':'a','id':'b'}", "same field twice")]
    [InlineData("{'parts':[{'keyspace':'a'}]}", "needs a condition")]
    [InlineData("{'parts':[{'keyspace':'a','else':[]}]}", "unknown field 'else'")]
    [InlineData("{'parts':[{'keyspace':'a','then':['get','k']}]}", "not an array")]
    [InlineData("{'parts':[{'keyspace':'a','then':[['get','\\ud800']]}]}", "not valid Unicode")]
    [InlineData("{'parts':[{'keyspace':'a','user':'u','then':[['get','k']]}]}", "a \"user\" and a \"password\"")]
    [InlineData("{'parts':[{'keyspace':'a','if':[{}]},{'keyspace':'a','if':[{}]}]}", "has two parts")]
    [InlineData("{'parts':[{'password':tsecret}]}", "line 1, byte 24")]
    public void A_malformed_request_is_explained(string request, string reason)
    {
        TransactionError error = Assert.Throws<TransactionRefusedException>(() => Parse(request)).Error;
        Assert.Equal(400, error.Status);
        Assert.Contains(reason, error.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_byte_order_mark_is_ignored() =>
        Assert.Equal(Parse(Valid).Identify(), Parse($"\uFEFF{Valid}").Identify());

    [Fact]
    public void A_request_has_at_most_80_levels()
    {
        Assert.Single(Parse(Nested(75)).Parts);
        Assert.Contains(
            "more than 80 levels", Assert.Throws<TransactionRefusedException>(() => Parse(Nested(76))).Error.Message,
            StringComparison.Ordinal);

        static string Nested(int levels) =>
            $"{{'parts':[{{'keyspace':'a','then':[['put','k',{new('[', levels)}1{new(']', levels)}]]}}]}}";
    }

    [Theory]
    [InlineData("true", "true")]
    [InlineData("[ 1.50, null,\n\t{ } ]", "[1.50,null,{}]")]
    [InlineData(@"{ 'b \' ': ' \\', 'a' : 'é \u00e9' }", @"{'b \' ':' \\','a':'é \u00e9'}")]
    [InlineData("{'base64':'YQ==', 'n':1}", "{'base64':'YQ==','n':1}")]
    [InlineData("{'base64':'YQ=='}", "a")]
    public void A_value_is_its_compact_text(string json, string expected) =>
        Assert.Equal(Bytes(expected), JsonBytes.Read(JsonElement.Parse(Bytes(json))));

    [Theory]
    [InlineData("null")]
    [InlineData("{'base64':'!'}")]
    [InlineData("{'base64':7}")]
    public void Null_and_malformed_base64_are_no_values(string json) =>
        Assert.Throws<PartRefusedException>(() => JsonBytes.Read(JsonElement.Parse(Bytes(json))));

    [Theory]
    [InlineData(null, false)]
    [InlineData("ann", true)]
    public void Only_upgraded_members_get_the_trace_of_a_part(string? user, bool isRelayed)
    {
        RequestedPart part = Parse(Valid).Parts[1] with { Credentials = new(Token: null) { OnBehalfOf = user } };
        var plain = new PlanQuestion(1, part, 2, "from", IsLinearizable: true);
        PlanQuestion traced = plain with { Trace = new("parent", "state"), IsRelayed = isRelayed };
        PlanQuestion received = PlanQuestion.Decode(traced.Encode().Span)!;
        Assert.Equal(
            (traced.Trace, isRelayed, part.Credentials),
            (received.Trace, received.IsRelayed, received.Part.Credentials));
        Assert.Equal(plain.Encode().ToArray(), traced.Encode(FeatureLevel.FifthRelease - 1).ToArray());
    }

    [Fact]
    public void The_limits_hold_for_all_parts_together_and_before_anything_is_allocated()
    {
        Assert.Equal(128, Parse(Gets(64, 64)).Parts.Sum(static part => part.Operations.Length));
        Assert.Throws<TransactionRefusedException>(() => Parse(Gets(64, 65)));

        byte[] wide = Encoding.UTF8.GetBytes($"[{string.Join(',', Enumerable.Repeat('1', 2_000_000))}]");
        long before = GC.GetAllocatedBytesForCurrentThread();
        Assert.Equal(413,
            Assert.Throws<TransactionRefusedException>(() => RequestedTransaction.Parse(wide, default)).Error.Status);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 100_000);

        static string Gets(params int[] counts) => "{'parts':[" + string.Join(',', counts.Select(static (count, i) =>
            $"{{'keyspace':'k{i}','then':[{string.Join(',', Enumerable.Repeat("['get','k']", count))}]}}")) + "]}";
    }

    [Theory]
    [InlineData("'secret'", "'other'", true)]
    [InlineData("'lease':'5','key':'l'", " 'key' : '\\u006c', 'lease':'5'", true)]
    [InlineData("'modRevision':7", "'modRevision':8", false)]
    [InlineData("'keyspace':'b'", "'keyspace':'c'", false)]
    [InlineData("'k','v'", "'kv',''", false)]
    public void The_hash_of_an_id_covers_the_content_alone(string before, string after, bool isSame) => Assert.Equal(
        isSame, Parse(Valid).Identify() == Parse(Valid.Replace(before, after, StringComparison.Ordinal)).Identify());

    [Fact]
    public void Damaged_requests_are_refused_or_survive_the_way_to_another_member()
    {
        var random = new Prng(37);
        (int accepted, int refusedParts, int refused) = (0, 0, 0);
        for (int round = 0; round < 20_000; round++)
        {
            List<byte> bytes = [.. Bytes(Valid)];
            for (int edits = 1 + random.Below(2); edits > 0; edits--)
            {
                int at = random.Below(bytes.Count);
                bytes.RemoveRange(at, Math.Min(random.Below(4), bytes.Count - at));
                bytes.InsertRange(
                    at, random.Chance(1, 3) ? [(byte)random.Below(256)] : Bytes(Pieces[random.Below(Pieces.Length)]));
            }

            try
            {
                RequestedTransaction request = RequestedTransaction.Parse([.. bytes], new("token", "name"));
                request.Identify();
                foreach (RequestedPart part in request.Parts)
                {
                    ReadOnlyMemory<byte> sent = new PlanQuestion(1, part, 2, "from", IsLinearizable: true).Encode();
                    PlanQuestion received = PlanQuestion.Decode(sent.Span)!;
                    Assert.Equal(part.Credentials, received.Part.Credentials);
                    Assert.Equal(sent.ToArray(), received.Encode().ToArray());
                    Assert.Null(PlanQuestion.Decode(sent.Span[..(1 + random.Below(sent.Length - 1))]));
                    KvPlanner.Parse(received.Part.Conditions, received.Part.Operations);
                }

                accepted++;
            }
            catch (TransactionRefusedException)
            {
                refused++;
            }
            catch (PartRefusedException)
            {
                refusedParts++;
            }
        }

        Assert.All([accepted, refusedParts, refused], static count => Assert.True(count > 100, $"only {count} cases"));
    }

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text.Replace('\'', '"'));

    private static RequestedTransaction Parse(string request) => RequestedTransaction.Parse(Bytes(request), default);
}
