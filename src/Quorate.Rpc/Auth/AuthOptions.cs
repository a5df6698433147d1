using Quorate.Doors.Common;

namespace Quorate.Rpc;

/// <summary>How users show who they are.</summary>
public sealed record AuthOptions
{
    /// <summary>Greatest <see cref="PasswordCost"/>: a login takes minutes.</summary>
    public const int MaxPasswordCost = 20;

    /// <summary>How long a token is good after its last use, at least. Default: 300 s, as etcd's --auth-token-ttl.</summary>
    public TimeSpan TokenLife { get; init; } = TimeSpan.FromSeconds(300);

    /// <summary>As etcd's --bcrypt-cost: each increment doubles the work. Default: 10, about 150 ms.</summary>
    public int PasswordCost { get; init; } = PasswordForm.DefaultCost;

    /// <summary>Whether the members of the cluster are told to users alone. Default: false, since clients ask for them before they log in.</summary>
    public bool ProtectsMemberList { get; init; }

    /// <summary>Makes and takes tokens that say themselves whom they are of. Null: tokens are random and the cluster remembers them.</summary>
    public SignedTokens? SignedTokens { get; init; }

    internal IEnumerable<string> Problems()
    {
        if (TokenLife < TimeSpan.FromSeconds(1) || TokenLife > TimeSpan.FromDays(365))
        {
            yield return $"etcd.auth.tokenLife is {TokenLife}; it must be from 1 s to 365 days.";
        }

        if (PasswordCost is < 4 or > MaxPasswordCost)
        {
            yield return $"etcd.auth.passwordCost is {PasswordCost}; it must be from 4 to {MaxPasswordCost}.";
        }
    }
}
