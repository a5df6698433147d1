using System.Globalization;
using System.Text;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>The clients that a CLIENT LIST or a CLIENT KILL is about.</summary>
internal sealed class ClientFilter
{
    private const string Syntax = "ERR syntax error";

    private readonly List<Func<RedisSession, bool>> _conditions = [];

    /// <summary>What is wrong with the command; null if nothing is.</summary>
    public string? Error { get; private set; }

    /// <summary>Reads the arguments of CLIENT LIST.</summary>
    public static ClientFilter OfList(Arguments words)
    {
        var filter = new ClientFilter();
        if (words.Count > 3 && Ascii.EqualsIgnoreCase(words[2], "ID"u8))
        {
            var ids = new HashSet<long>();
            for (int i = 3; i < words.Count; i++)
            {
                if (Numbers.TryInteger(words[i], out long id) && id > 0) { ids.Add(id); }
                else { filter.Error = "ERR Invalid client ID"; }
            }

            filter._conditions.Add(client => ids.Contains(client.Id));
        }
        else if (words.Count == 4 && Ascii.EqualsIgnoreCase(words[2], "TYPE"u8))
        {
            filter.Error = filter.Add("type", Encoding.Latin1.GetString(words[3]));
        }
        else if (words.Count > 2) { filter.Error = Syntax; }

        return filter;
    }

    /// <summary>Reads the arguments of a CLIENT KILL that the client with the given id has sent.</summary>
    public static ClientFilter OfKill(Arguments words, long callerId)
    {
        var filter = new ClientFilter();
        if (words.Count == 3)
        {
            filter.Add("addr", Encoding.Latin1.GetString(words[2]));
            return filter;
        }

        bool skipsCaller = true;
        if (words.Count % 2 != 0) { filter.Error = Syntax; }
        for (int i = 2; i < words.Count && filter.Error is null; i += 2)
        {
            string option = Encoding.Latin1.GetString(words[i]).ToLowerInvariant();
            string value = Encoding.Latin1.GetString(words[i + 1]);
            if (option == "skipme" && value.ToLowerInvariant() is ("yes" or "no") and string choice)
            {
                skipsCaller = choice == "yes";
            }
            else { filter.Error = filter.Add(option, value); }
        }

        if (skipsCaller) { filter._conditions.Add(client => client.Id != callerId); }
        return filter;
    }

    /// <summary>The clients of this member that match, oldest first; none if the command is wrong.</summary>
    public IEnumerable<RedisSession> Select(RedisKeyspace keyspace) => keyspace.Sessions.Values
        .Where(client => Error is null && _conditions.TrueForAll(condition => condition(client)))
        .OrderBy(static client => client.Id);

    // Returns an error, or null.
    private string? Add(string option, string value)
    {
        bool isNumber = long.TryParse(value, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long n);
        string lower = value.ToLowerInvariant();
        return option switch
        {
            "id" when n < 1 => "ERR client-id should be greater than 0",
            "id" => Add(client => client.Id == n),
            "addr" => Add(client => client.Address == value),
            "laddr" => Add(client => client.LocalAddress == value),
            "user" => Add(client => client.UserName == value),
            "type" when lower is not ("normal" or "master" or "replica" or "slave" or "pubsub") =>
                $"ERR Unknown client type '{value}'",
            "type" => Add(client => lower == (client.IsSubscribed ? "pubsub" : "normal")),
            "maxage" when !isNumber => "ERR maxage is not an integer or out of range",
            "maxage" when n < 1 => "ERR maxage should be greater than 0",
            "maxage" => Add(client => (client.Keyspace.Time.Milliseconds - client.Times.Connected) / 1000 >= n),
            _ => Syntax,
        };
    }

    private string? Add(Func<RedisSession, bool> condition)
    {
        _conditions.Add(condition);
        return null;
    }
}
