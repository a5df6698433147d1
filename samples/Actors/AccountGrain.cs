namespace Actors;

public interface IAccountGrain : IGrainWithStringKey
{
    /// <summary>Adds the amount once for each id.</summary>
    Task DepositAsync(string id, uint amount);

    Task<AccountSummary> GetAsync();
}

[GenerateSerializer]
public sealed record AccountSummary(long Balance, int Statements, string Silo);

[GenerateSerializer]
public sealed class Account
{
    [Id(0)]
    public Dictionary<string, long> Deposits { get; init; } = [];

    [Id(1)]
    public int Statements { get; set; }
}

/// <summary>An account. From its first deposit, a durable reminder issues statements periodically.</summary>
public sealed class AccountGrain([PersistentState("account")] IPersistentState<Account> stored)
    : Grain, IAccountGrain, IRemindable
{
    public static readonly TimeSpan StatementPeriod = TimeSpan.FromSeconds(5);

    private bool _isInDoubt;

    public async Task DepositAsync(string id, uint amount)
    {
        Account account = await LoadAsync();
        if (account.Deposits.Count == 0)
        {
            await this.RegisterOrUpdateReminder("statement", StatementPeriod, StatementPeriod);
        }

        if (account.Deposits.TryAdd(id, amount)) { await SaveAsync(); }
    }

    public async Task<AccountSummary> GetAsync()
    {
        Account account = await LoadAsync();
        return new(account.Deposits.Values.Sum(), account.Statements, RuntimeIdentity);
    }

    public async Task ReceiveReminder(string reminderName, TickStatus status)
    {
        (await LoadAsync()).Statements++;
        await SaveAsync();
    }

    private async Task<Account> LoadAsync()
    {
        if (_isInDoubt) { await stored.ReadStateAsync(); }
        _isInDoubt = false;
        return stored.State;
    }

    // A write that fails may have been applied or not, so the state in memory is then read again before its next use.
    private async Task SaveAsync()
    {
        _isInDoubt = true;
        await stored.WriteStateAsync();
        _isInDoubt = false;
    }
}
