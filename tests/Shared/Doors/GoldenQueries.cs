using System.Globalization;
using System.Runtime.CompilerServices;
using Quorate.Core;
using Quorate.Doors.Host;
using Quorate.Doors.Shards;
using Quorate.Node;
using Quorate.Replication;
using Xunit;

namespace Quorate.Fixtures;

/// <summary>
/// Replays the requests in the <c>.txt</c> file beside a test. Members of released builds send and expect these bytes,
/// so an exchange may be added but never changed.
/// </summary>
internal static class GoldenQueries
{
    /// <summary>Checks both directions of each exchange, and that each query has one. Returns the requests.</summary>
    public static async Task<List<byte[]>> CheckAsync<TContext>(
        QueryTable<TContext> table, TContext context, Func<ShardId, byte[], ValueTask<ShardAnswer>> door,
        [CallerFilePath] string test = "")
    {
        string[] lines = await File.ReadAllLinesAsync(Path.ChangeExtension(test, ".txt"));
        List<byte[]> requests = [];
        foreach (string[] exchange in lines.Where(static line => line.Length > 0).Chunk(3))
        {
            string[] title = exchange[0].Split(", ");
            var shard = new ShardId(ulong.Parse(title[1].Split(' ')[1], CultureInfo.InvariantCulture));
            byte[] request = Convert.FromHexString(exchange[1].AsSpan(2));
            ShardQuery? query = table.Decode(context, request);
            Assert.True(query is not null, $"The table declines {title[0]}.");
            ShardAnswer answer = await door(shard, request);

            Assert.Equal((title[0], RequestOutcome.Done), (title[0], answer.Outcome));
            Assert.Equal(exchange[0], $"{title[0]}, {title[1]}, {(query.ChangesNothing ? "repeatable" : "once")}");
            Assert.Equal(exchange[1], Line('>', query.Encode()));
            Assert.Equal(exchange[2], Line('<', answer.Reply));
            if (request[0] != ShardClient.Propose)
            {
                Assert.Equal(exchange[2], Line('<', (ReadOnlyMemory<byte>)Recode((dynamic)query, answer.Reply)));
            }

            requests.Add(request);
        }

        Assert.Equal(table.Codes.Order(), requests.Select(static request => request[0]).Distinct().Order());
        return requests;
    }

    private static string Line(char mark, ReadOnlyMemory<byte> bytes) =>
        $"{mark} {Convert.ToHexString(bytes.Span)}".TrimEnd();

    private static ReadOnlyMemory<byte> Recode<T>(ShardQuery<T> query, ReadOnlyMemory<byte> reply)
    {
        QueryResult<T> result = query.ResultOf(new ProposeResult(RequestOutcome.Done, reply));
        Assert.Equal(RequestOutcome.Done, result.Outcome);
        return query.EncodeAnswer(result.Value!);
    }
}
