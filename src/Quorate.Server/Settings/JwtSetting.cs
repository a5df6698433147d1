using Quorate.Rpc;

namespace Quorate.Settings;

/// <summary><c>--auth-token jwt,pub-key=PATH,priv-key=PATH,sign-method=NAME,ttl=TIME</c>, as etcd has it.</summary>
/// <param name="Method">How tokens are signed.</param>
/// <param name="PublicKey">A file; null: there is none.</param>
/// <param name="PrivateKey">A file; null: tokens are made elsewhere.</param>
/// <param name="Life">How long a token is good.</param>
internal sealed record JwtSetting(string Method, string? PublicKey, string? PrivateKey, TimeSpan Life)
{
    /// <summary>Reads the setting.</summary>
    /// <returns>Null, or the error as it continues after the setting's name. Simple tokens have no setting.</returns>
    public static string? TryParse(string text, out JwtSetting? setting)
    {
        setting = null;
        string[] parts = text.Split(',');
        if (parts[0] == "simple")
        {
            return parts.Length == 1 ? null : "has options, but simple tokens take none. Remove the options.";
        }

        if (parts[0] != "jwt") { return "is not a type of token. Use simple, or jwt with its options."; }
        var given = new Dictionary<string, string>();
        foreach (string part in parts[1..].Where(p => p.Length > 0))
        {
            if (part.Split('=', 2) is not [("sign-method" or "pub-key" or "priv-key" or "ttl") and var name, var value]
                || value.Length == 0)
            {
                return "has an unknown or empty option. Use sign-method=METHOD, pub-key=PATH, priv-key=PATH "
                    + "and ttl=DURATION.";
            }

            if (!given.TryAdd(name, value)) { return $"has the option {name} twice. Remove one."; }
        }

        string methods = string.Join(", ", JwtKey.Methods);
        if (given.GetValueOrDefault("sign-method") is not { } method)
        {
            return $"lacks the option sign-method. Add it with one of {methods}.";
        }

        if (!JwtKey.Methods.Contains(method))
        {
            return $"has sign-method={method}, which is not supported. Use one of {methods}.";
        }

        TimeSpan life = TimeSpan.FromMinutes(5); // etcd's default.
        if (given.GetValueOrDefault("ttl") is { } ttl
            && (!DurationText.TryParse(ttl, out life) || life.TotalSeconds < 1 || life.TotalDays > 365))
        {
            return $"has ttl={ttl}, which is not valid. Use a duration of 1s to 365d, for example ttl=10m.";
        }

        setting = new JwtSetting(method, given.GetValueOrDefault("pub-key"), given.GetValueOrDefault("priv-key"), life);
        return null;
    }

    /// <summary>Reads the files.</summary>
    /// <exception cref="ArgumentException">They are not what the method needs.</exception>
    /// <exception cref="IOException">One cannot be read.</exception>
    public SignedTokens Open() => new(
        JwtKey.Create(Method, PublicKey is null ? null : File.ReadAllBytes(PublicKey), PrivateKey is null ? null : File.ReadAllBytes(PrivateKey)), Life);
}
