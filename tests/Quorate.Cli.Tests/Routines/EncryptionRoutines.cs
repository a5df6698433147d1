using Xunit;

namespace Quorate.Cli.Tests.Routines;

/// <summary>Data directories are encrypted, and their keys are rotated.</summary>
public sealed class EncryptionRoutines : Routine
{
    [Fact]
    [Follows("encryption.md", "Rotate the master key")]
    public async Task A_cluster_is_encrypted_and_its_key_is_rotated()
    {
        await BeginAsync(Founders);
        await Data.WhileWritingAsync(() =>
        {
            Read("Encrypt an existing cluster", "Stop it", "quorate member replace NAME", "quorate cluster status");
            Type("openssl rand -base64 32 > master.key");
            foreach (string member in Founders)
            {
                Machines.Stop(member);
                Machines.Lose(member);
                Machines.SettingsOf(member)["encryptionKeyFile"] = "master.key";
                Type($"quorate member replace {member}", AwaitStatus);
            }

            Read("Rotate the master key", "as the first line", "Restart", "master-key-rotated", "Remove the old key");
            string old = KeyOf("a");
            Type("openssl rand -base64 32 > next; cat next master.key > both; mv both master.key");
            foreach (string member in Founders)
            {
                Machines.Restart(member);
                Shows("event=master-key-rotated", Machines[member].Log);
            }

            Assert.NotEqual(old, Assert.Single(Founders.Select(KeyOf).Distinct()));
            Type("mv next master.key");
            Machines.Restart("c");
        });
    }

    [Fact]
    [Follows("encryption.md", "Encrypt an existing cluster")]
    public async Task A_single_member_is_restored_into_an_encrypted_directory()
    {
        await BeginAsync("a");
        Type("openssl rand -base64 32 > master.key");
        Machines.Stop("a");
        Terminal.Placeholders["quorate restore"] =
            "quorate restore --name a --initial-advertise-peer-urls http://host1:2380";
        Follow("Encrypt an existing cluster");
        Machines.Lose("a");
        Machines.Restart("a", "--data-dir new --encryption-key-file master.key");
        await Data.CheckAsync("a");
    }

    [Fact]
    [Follows("encryption.md", "Enable encryption", "Get the key from Vault or a KMS")]
    public async Task A_new_member_encrypts_with_a_key_from_a_file_or_a_command()
    {
        Follow("Enable encryption");
        Shows("event=encryption-at-rest", Machines["a"].Log);
        await Data.CreateAsync();
        Follow("Get the key from Vault or a KMS");
        await Data.CheckAsync("a");
    }

    private string KeyOf(string member) => MetricsOf(member).Split('\n')
        .Single(static line => line.StartsWith("quorate_encryption_at_rest{", StringComparison.Ordinal));
}
