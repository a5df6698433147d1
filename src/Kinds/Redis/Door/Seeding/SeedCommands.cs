using System.Globalization;
using System.Text;
using Quorate.Doors.Seeding;

namespace Quorate.Redis.Door;

/// <summary>Sends the commands of a seed.</summary>
internal static class SeedCommands
{
    /// <summary>Lends a connection that has selected a database.</summary>
    public static Task<T> InDatabaseAsync<T>(SeedLink link, int database, Func<Stream, Task<T>> use) =>
        link.UseAsync(async door =>
        {
            if (database != 0) { await AskAsync(door, [["SELECT", $"{database}"]], link.Stop).ConfigureAwait(false); }
            T result = await use(door).ConfigureAwait(false);
            if (database != 0) { await AskAsync(door, [["SELECT", "0"]], link.Stop).ConfigureAwait(false); }
            return result;
        });

    /// <summary>Sends one command.</summary>
    public static Task<List<string?>> AskAsync(SeedLink link, int database, params string[] command) =>
        InDatabaseAsync(link, database, door => AskAsync(door, [command], link.Stop));

    /// <summary>Returns the values of all replies in one list. Nil and the error of a wrong type are null.</summary>
    public static async Task<List<string?>> AskAsync(Stream door, string[][] commands, CancellationToken stop)
    {
        string request = string.Concat(commands.SelectMany(static words => words
            .Select(static word => $"${Encoding.UTF8.GetByteCount(word)}\r\n{word}\r\n")
            .Prepend($"*{words.Length}\r\n")));
        await door.WriteAsync(Encoding.UTF8.GetBytes(request), stop).ConfigureAwait(false);
        using var reader = new StreamReader(door, Encoding.Latin1, false, leaveOpen: true);
        List<string?> values = [];
        for (int left = commands.Length; left > 0; left--)
        {
            switch (await reader.ReadLineAsync(stop).ConfigureAwait(false))
            {
                case ['-', .. var error] when !error.StartsWith("WRONGTYPE", StringComparison.Ordinal):
                    throw FailureOf(error);
                case ['-', ..] or "$-1" or "*-1":
                    values.Add(null);
                    break;
                case ['*', .. var count]:
                    left += int.Parse(count, CultureInfo.InvariantCulture);
                    break;
                case ['$', .. var length]:
                    char[] bulk = new char[int.Parse(length, CultureInfo.InvariantCulture) + 2];
                    await reader.ReadBlockAsync(bulk, stop).ConfigureAwait(false);
                    values.Add(Encoding.UTF8.GetString(Encoding.Latin1.GetBytes(bulk, 0, bulk.Length - 2)));
                    break;
                case [_, .. var text]:
                    values.Add(text);
                    break;
                default:
                    throw new IOException("the connection has ended");
            }
        }

        return values;
    }

    private static Exception FailureOf(string error) => error.Split(' ')[0] switch
    {
        "NOREPLICAS" or "LOADING" or "TRYAGAIN" or "BUSY" or "CLUSTERDOWN" or "MASTERDOWN" => new IOException(error),
        "NOAUTH" or "NOPERM" => SeedLink.Denied(),
        _ => new SeedException(error),
    };
}
